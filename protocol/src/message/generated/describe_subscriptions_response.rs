// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

use crate::message::prelude::*;

/// `DescribeSubscriptionsResponse`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribeSubscriptionsResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub subscriptions: Vec<DescribedSubscription>,
    pub lists_dependents: bool,
    pub dependents: Vec<DescribedDependent>,
}

impl Default for DescribeSubscriptionsResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: Default::default(),
            error_code: Default::default(),
            error_message: None,
            subscriptions: Default::default(),
            lists_dependents: Default::default(),
            dependents: Default::default(),
        }
    }
}

impl DescribeSubscriptionsResponse {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.throttle_time_ms = reader.i32()?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.subscriptions = reader.array(flexible, 24, |reader| DescribedSubscription::read(reader, version))?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.lists_dependents = inner.bool()?,
                    1 => {
                        value.dependents =
                            inner.array(flexible, 3, |reader| DescribedDependent::read(reader, version))?
                    }
                    _ => inner.skip_rest(),
                }
                tags.done(reader, inner)?;
            }
        }
        let _ = (flexible, version);
        Ok(value)
    }

    pub(crate) fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let flexible = true;
        writer.i32(self.throttle_time_ms);
        writer.i16(self.error_code);
        match &self.error_message {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.array_length(self.subscriptions.len(), flexible)?;
        for element in &self.subscriptions {
            element.write(writer, version)?;
        }
        if flexible {
            let mut tags = Tags::default();
            if !(!self.lists_dependents) {
                tags.add(0, |inner| {
                    inner.bool(self.lists_dependents);
                    Ok(())
                })?;
            }
            if !(self.dependents.is_empty()) {
                tags.add(1, |inner| {
                    inner.array_length(self.dependents.len(), flexible)?;
                    for element in &self.dependents {
                        element.write(inner, version)?;
                    }
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(!self.lists_dependents) {
            return Err(EncodeError::missing("lists_dependents", version));
        }
        if !flexible && !(self.dependents.is_empty()) {
            return Err(EncodeError::missing("dependents", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribeSubscriptionsResponse {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.throttle_time_ms = chance.i32();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.subscriptions = chance.array(|chance| DescribedSubscription::draw(chance, version));
        value.lists_dependents = chance.bool();
        value.dependents = chance.array(|chance| DescribedDependent::draw(chance, version));
        let _ = (&chance, version);
        value
    }
}

/// `DescribedSubscription`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedSubscription {
    pub name: String,
    pub error_code: i16,
    pub error_message: Option<String>,
    pub id: Uuid,
    pub owner: String,
    pub is_paused: bool,
    pub settings: Vec<DescribedSetting>,
    pub partitions: Vec<DescribedDelivery>,
    pub is_paused_by_deletion: bool,
}

impl Default for DescribedSubscription {
    fn default() -> Self {
        Self {
            name: Default::default(),
            error_code: Default::default(),
            error_message: None,
            id: Default::default(),
            owner: Default::default(),
            is_paused: Default::default(),
            settings: Default::default(),
            partitions: Default::default(),
            is_paused_by_deletion: Default::default(),
        }
    }
}

impl DescribedSubscription {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.error_code = reader.i16()?;
        value.error_message = reader.nullable_string(flexible)?;
        value.id = reader.uuid()?;
        value.owner = reader.string(flexible)?;
        value.is_paused = reader.bool()?;
        value.settings = reader.array(flexible, 4, |reader| DescribedSetting::read(reader, version))?;
        value.partitions = reader.array(flexible, 27, |reader| DescribedDelivery::read(reader, version))?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                match tag {
                    0 => value.is_paused_by_deletion = inner.bool()?,
                    _ => inner.skip_rest(),
                }
                tags.done(reader, inner)?;
            }
        }
        let _ = (flexible, version);
        Ok(value)
    }

    pub(crate) fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let flexible = true;
        writer.string(&self.name, flexible)?;
        writer.i16(self.error_code);
        match &self.error_message {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.uuid(self.id);
        writer.string(&self.owner, flexible)?;
        writer.bool(self.is_paused);
        writer.array_length(self.settings.len(), flexible)?;
        for element in &self.settings {
            element.write(writer, version)?;
        }
        writer.array_length(self.partitions.len(), flexible)?;
        for element in &self.partitions {
            element.write(writer, version)?;
        }
        if flexible {
            let mut tags = Tags::default();
            if !(!self.is_paused_by_deletion) {
                tags.add(0, |inner| {
                    inner.bool(self.is_paused_by_deletion);
                    Ok(())
                })?;
            }
            tags.write(writer);
        }
        if !flexible && !(!self.is_paused_by_deletion) {
            return Err(EncodeError::missing("is_paused_by_deletion", version));
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedSubscription {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.error_code = chance.i16();
        value.error_message = chance.option(true, |chance| chance.string());
        value.id = chance.uuid();
        value.owner = chance.string();
        value.is_paused = chance.bool();
        value.settings = chance.array(|chance| DescribedSetting::draw(chance, version));
        value.partitions = chance.array(|chance| DescribedDelivery::draw(chance, version));
        value.is_paused_by_deletion = chance.bool();
        let _ = (&chance, version);
        value
    }
}

/// `DescribedSetting`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedSetting {
    pub name: String,
    pub value: Option<String>,
    pub is_default: bool,
    pub is_secret: bool,
}

impl Default for DescribedSetting {
    fn default() -> Self {
        Self {
            name: Default::default(),
            value: Some(Default::default()),
            is_default: Default::default(),
            is_secret: Default::default(),
        }
    }
}

impl DescribedSetting {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.name = reader.string(flexible)?;
        value.value = reader.nullable_string(flexible)?;
        value.is_default = reader.bool()?;
        value.is_secret = reader.bool()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                let _ = tag;
                inner.skip_rest();
                tags.done(reader, inner)?;
            }
        }
        let _ = (flexible, version);
        Ok(value)
    }

    pub(crate) fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let flexible = true;
        writer.string(&self.name, flexible)?;
        match &self.value {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.bool(self.is_default);
        writer.bool(self.is_secret);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedSetting {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.name = chance.string();
        value.value = chance.option(true, |chance| chance.string());
        value.is_default = chance.bool();
        value.is_secret = chance.bool();
        let _ = (&chance, version);
        value
    }
}

/// `DescribedDelivery`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedDelivery {
    pub topic: String,
    pub partition: i32,
    pub state: String,
    pub since_ms: i64,
    pub in_flight: i32,
    pub last_error: Option<String>,
    pub last_error_ms: i64,
}

impl Default for DescribedDelivery {
    fn default() -> Self {
        Self {
            topic: Default::default(),
            partition: Default::default(),
            state: Default::default(),
            since_ms: Default::default(),
            in_flight: Default::default(),
            last_error: None,
            last_error_ms: -1,
        }
    }
}

impl DescribedDelivery {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.topic = reader.string(flexible)?;
        value.partition = reader.i32()?;
        value.state = reader.string(flexible)?;
        value.since_ms = reader.i64()?;
        value.in_flight = reader.i32()?;
        value.last_error = reader.nullable_string(flexible)?;
        value.last_error_ms = reader.i64()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                let _ = tag;
                inner.skip_rest();
                tags.done(reader, inner)?;
            }
        }
        let _ = (flexible, version);
        Ok(value)
    }

    pub(crate) fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let flexible = true;
        writer.string(&self.topic, flexible)?;
        writer.i32(self.partition);
        writer.string(&self.state, flexible)?;
        writer.i64(self.since_ms);
        writer.i32(self.in_flight);
        match &self.last_error {
            None => {
                writer.null_string(flexible);
            }
            Some(inside) => {
                writer.string(inside, flexible)?;
            }
        }
        writer.i64(self.last_error_ms);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedDelivery {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.topic = chance.string();
        value.partition = chance.i32();
        value.state = chance.string();
        value.since_ms = chance.i64();
        value.in_flight = chance.i32();
        value.last_error = chance.option(true, |chance| chance.string());
        value.last_error_ms = chance.i64();
        let _ = (&chance, version);
        value
    }
}

/// `DescribedDependent`, fields as in the spec.
#[derive(Clone, PartialEq, Debug)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub struct DescribedDependent {
    pub owner: String,
    pub group: String,
    pub is_subscription: bool,
}

impl Default for DescribedDependent {
    fn default() -> Self {
        Self { owner: Default::default(), group: Default::default(), is_subscription: Default::default() }
    }
}

impl DescribedDependent {
    pub(crate) fn read(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let flexible = true;
        let mut value = Self::default();
        value.owner = reader.string(flexible)?;
        value.group = reader.string(flexible)?;
        value.is_subscription = reader.bool()?;
        if flexible {
            let mut tags = reader.tags()?;
            while let Some((tag, mut inner)) = tags.next(reader)? {
                let _ = tag;
                inner.skip_rest();
                tags.done(reader, inner)?;
            }
        }
        let _ = (flexible, version);
        Ok(value)
    }

    pub(crate) fn write(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let flexible = true;
        writer.string(&self.owner, flexible)?;
        writer.string(&self.group, flexible)?;
        writer.bool(self.is_subscription);
        if flexible {
            writer.uvarint(0);
        }
        let _ = (flexible, version);
        Ok(())
    }
}

#[cfg(any(test, feature = "testing"))]
impl DescribedDependent {
    pub(crate) fn draw(chance: &mut crate::testing::Chance, version: i16) -> Self {
        let mut value = Self::default();
        value.owner = chance.string();
        value.group = chance.string();
        value.is_subscription = chance.bool();
        let _ = (&chance, version);
        value
    }
}

impl Message for DescribeSubscriptionsResponse {
    const KEY: ApiKey = ApiKey::DescribeSubscriptions;
    fn decode(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        version_is_known(Self::KEY, version).map_err(DecodeError::from)?;
        Self::read(reader, version)
    }
    fn encode(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        version_is_known(Self::KEY, version).map_err(EncodeError::from)?;
        self.write(writer, version)
    }
    fn errors(&self) -> Vec<crate::message::ResponseError<'_>> {
        let mut errors = Vec::new();
        let place = crate::message::ResponseError::default();
        let value = self;
        if value.error_code != 0 {
            errors.push(crate::message::ResponseError { code: value.error_code, ..place });
        }
        for value in value.subscriptions.iter() {
            if value.error_code != 0 {
                errors.push(crate::message::ResponseError { code: value.error_code, ..place });
            }
        }
        errors
    }
    #[cfg(any(test, feature = "testing"))]
    fn sample(chance: &mut crate::testing::Chance, version: i16) -> Self {
        Self::draw(chance, version)
    }
}
