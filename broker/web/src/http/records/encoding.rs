//! The schemas that a writer names for its records, and the threads that encode them.

use std::sync::Arc;

use highwater_common::json::http::{Encoder, Encoders};
use highwater_features::record_schemas::Finder;
use highwater_features::server::Server;
use highwater_protocol::error_code::ErrorCode;
use highwater_schema::Format;
use highwater_schema::frame::SchemaId;
use highwater_services::base::sharing::CallerId;
use parking_lot::Mutex;

use crate::http::caller::{CLIENT_ID, Caller};
use crate::http::error::HttpError;
use crate::http::extract::Query;
use crate::http::limits::HTTP_BODY_BYTES;

pub(super) const OF_VALUES: SchemaParameters =
    SchemaParameters { subject: "schema", version: "version", message: "message" };
pub(super) const OF_KEYS: SchemaParameters =
    SchemaParameters { subject: "key_schema", version: "key_version", message: "key_message" };

/// The names of the parameters that choose the schema of values, or of keys.
#[derive(Clone, Copy)]
pub(super) struct SchemaParameters {
    subject: &'static str,
    version: &'static str,
    /// The name of the parameter that chooses the Protobuf message.
    message: &'static str,
}

impl SchemaParameters {
    pub(super) fn names(self) -> [&'static str; 3] {
        [self.subject, self.version, self.message]
    }

    fn first_given(self, query: &Query) -> Option<&'static str> {
        self.names().into_iter().find(|name| query.get(name).is_some())
    }
}

/// The schemas with which the keys and values of one HTTP write are encoded.
pub(super) struct WriteSchemas {
    server: Arc<Server>,
    caller_id: CallerId,
    encoders: Arc<Mutex<Encoders>>,
}

impl WriteSchemas {
    /// Finds the schemas that a query names, if it names any.
    pub(super) async fn of(caller: &Caller, topic: &str, query: &Query) -> Result<Option<Self>, HttpError> {
        if OF_VALUES.first_given(query).is_none() && OF_KEYS.first_given(query).is_none() {
            return Ok(None);
        }

        let mut finder = Finder::new(caller.server.schema_sources(), &caller.session, CLIENT_ID, topic);
        let mut encoders = Encoders::default();
        for (parameters, encoder) in [(OF_VALUES, &mut encoders.value), (OF_KEYS, &mut encoders.key)] {
            let Some((subject, version)) = subject_version(query, parameters)? else { continue };
            let registered = finder.by_subject(subject, version).await?;
            registered.check_rules()?;
            *encoder = Some(Encoder {
                id: registered.id,
                schema: registered.schema,
                message: query.parse(parameters.message)?,
            });
        }
        Ok(Some(Self::new(caller, encoders)))
    }

    /// Finds the schemas of keys and values that a body for the REST Proxy names.
    pub(super) async fn by_ids(
        caller: &Caller,
        topic: &str,
        format: Format,
        ids: [Option<i32>; 2],
    ) -> Result<Self, HttpError> {
        let mut finder = Finder::new(caller.server.schema_sources(), &caller.session, CLIENT_ID, topic);
        let mut encoders = Encoders::default();
        for (id, encoder) in ids.into_iter().zip([&mut encoders.key, &mut encoders.value]) {
            let Some(id) = id else { continue };
            let registered = finder.by_id(SchemaId::Id(id)).await?;
            registered.check_rules()?;
            let schema = registered.schema;
            if schema.format() != format {
                let own = schema.format();
                return Err(HttpError::invalid(format!("schema {id} is {own}, and the content type says {format}")));
            }
            *encoder = Some(Encoder { id, schema, message: None });
        }
        Ok(Self::new(caller, encoders))
    }

    fn new(caller: &Caller, encoders: Encoders) -> Self {
        let encoders = Encoders { max_bytes: HTTP_BODY_BYTES, ..encoders };
        Self {
            server: Arc::clone(&caller.server),
            caller_id: caller.memory.caller_id(),
            encoders: Arc::new(Mutex::new(encoders)),
        }
    }

    /// Runs work that encodes, outside the threads that serve sockets.
    pub(super) async fn encode<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Encoders) -> Result<T, HttpError> + Send + 'static,
    ) -> Result<T, HttpError> {
        let encoders = Arc::clone(&self.encoders);
        match self
            .server
            .limits()
            .heavy()
            .run(self.caller_id, HTTP_BODY_BYTES, move || work(&mut encoders.lock()))
            .await
        {
            Some(encoded) => encoded,
            None => Err(HttpError::new(ErrorCode::UnknownServerError, "failed to encode records: see the node's log")),
        }
    }

    /// Returns the total size of the keys and values encoded so far.
    pub(super) fn bytes(&self) -> usize {
        self.encoders.lock().bytes
    }
}

/// Returns a subject with its version, which is `None` for the latest.
fn subject_version(query: &Query, parameters: SchemaParameters) -> Result<Option<(&str, Option<i32>)>, HttpError> {
    let Some(given) = parameters.first_given(query) else { return Ok(None) };
    // An unset variable of a script must not write plain JSON into the topic.
    let Some(subject) = query.get(parameters.subject).filter(|subject| !subject.is_empty()) else {
        return Err(HttpError::invalid(format!("{given} needs a subject: write {}=SUBJECT", parameters.subject)));
    };

    let is_latest = query.get(parameters.version).is_some_and(|text| text.eq_ignore_ascii_case("latest"));
    let version = if is_latest { None } else { query.within(parameters.version, 1..=i32::MAX)? };
    Ok(Some((subject, version)))
}
