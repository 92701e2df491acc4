//! The schemas that a writer names for its records, and the threads that encode them.

use std::sync::Arc;

use highwater_common::json::http::{Encoder, Encoders};
use highwater_protocol::error_code::ErrorCode;
use highwater_schema::Format;
use highwater_schema::frame::SchemaId;
use parking_lot::Mutex;

use crate::base::sharing::Party;
use crate::http::caller::{CLIENT_ID, Caller};
use crate::http::error::HttpError;
use crate::http::extract::Query;
use crate::http::limits::HTTP_BODY_BYTES;
use crate::record_schemas::Finder;
use crate::shell::Shell;

/// Subject, version and Protobuf message: of the values, and of the keys.
pub(super) const OF_VALUES: [&str; 3] = ["schema", "version", "message"];
pub(super) const OF_KEYS: [&str; 3] = ["key_schema", "key_version", "key_message"];

/// The schemas of one write.
pub(super) struct WriteSchemas {
    shell: Arc<Shell>,
    party: Party,
    encoders: Arc<Mutex<Encoders>>,
}

impl WriteSchemas {
    /// Finds the schemas that a query names, if it names any.
    pub(super) async fn of(caller: &Caller, topic: &str, query: &Query) -> Result<Option<Self>, HttpError> {
        if OF_VALUES.iter().chain(&OF_KEYS).all(|name| query.get(name).is_none()) {
            return Ok(None);
        }
        let mut finder = Finder::new(&caller.shell, &caller.session, CLIENT_ID, topic);
        let mut encoders = Encoders::default();
        for (names, encoder) in [(OF_VALUES, &mut encoders.value), (OF_KEYS, &mut encoders.key)] {
            let Some((subject, version)) = subject_version(query, names)? else { continue };
            let found = finder.by_subject(subject, version).await?;
            found.check_rules()?;
            *encoder = Some(Encoder { id: found.id, schema: found.schema, message: query.parse(names[2])? });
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
        let mut finder = Finder::new(&caller.shell, &caller.session, CLIENT_ID, topic);
        let mut encoders = Encoders::default();
        for (id, encoder) in ids.into_iter().zip([&mut encoders.key, &mut encoders.value]) {
            let Some(id) = id else { continue };
            let found = finder.by_id(SchemaId::Id(id)).await?;
            found.check_rules()?;
            let schema = found.schema;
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
            shell: Arc::clone(&caller.shell),
            party: caller.memory.party(),
            encoders: Arc::new(Mutex::new(encoders)),
        }
    }

    /// Runs work that encodes, outside the threads that serve sockets.
    pub(super) async fn encode<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Encoders) -> Result<T, HttpError> + Send + 'static,
    ) -> Result<T, HttpError> {
        let encoders = Arc::clone(&self.encoders);
        let failed = || HttpError::new(ErrorCode::UnknownServerError, "failed to encode records: see the node's log");
        self.shell
            .heavy
            .run(self.party, HTTP_BODY_BYTES, move || work(&mut encoders.lock()))
            .await
            .ok_or_else(failed)?
    }

    /// Returns the size of all that was encoded.
    pub(super) fn bytes(&self) -> usize {
        self.encoders.lock().bytes
    }
}

/// Returns a subject with its version, which is `None` for the latest.
fn subject_version<'a>(query: &'a Query, names: [&str; 3]) -> Result<Option<(&'a str, Option<i32>)>, HttpError> {
    let [schema, version, _] = names;
    let Some(given) = names.into_iter().find(|name| query.get(name).is_some()) else { return Ok(None) };
    // An unset variable of a script must not write plain JSON into the topic.
    let Some(subject) = query.get(schema).filter(|subject| !subject.is_empty()) else {
        return Err(HttpError::invalid(format!("{given} needs a subject: write {schema}=SUBJECT")));
    };
    let is_latest = query.get(version).is_some_and(|text| text.eq_ignore_ascii_case("latest"));
    Ok(Some((subject, if is_latest { None } else { query.within(version, 1..=i32::MAX)? })))
}
