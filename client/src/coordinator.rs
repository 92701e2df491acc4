//! Finds the coordinator of a group or a transactional id. Holds a separate connection to it, because it holds back
//! responses: that to a join for minutes.

use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{FindCoordinatorRequest, Request};
use parking_lot::Mutex;

use crate::cluster::{Broker, Client, Needs, SILENT_BROKER};
use crate::connection::Connection;
use crate::error::{Error, Kind, Result, check_code};

/// What a coordinator is responsible for. The numbers are those of FindCoordinator.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum KeyType {
    Group = 0,
    TransactionalId = 1,
}

impl std::fmt::Display for KeyType {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(if *self == Self::Group { "group" } else { "transactional id" })
    }
}

/// The connection to a coordinator.
#[derive(Debug)]
pub(crate) struct Coordinator {
    client: Client,
    key_type: KeyType,
    key: String,
    /// The connection to the coordinator, with the id of its broker.
    connection: Mutex<Option<(i32, Arc<Connection>)>>,
}

impl Coordinator {
    pub(crate) fn new(client: Client, key_type: KeyType, key: &str) -> Self {
        Self { client, key_type, key: key.to_owned(), connection: Mutex::default() }
    }

    /// Sends a request in a version up to `highest`. `code` returns the response's error code: if the coordinator has
    /// moved, the next call finds the new one.
    pub(crate) async fn call<R: Request + Clone + Sync>(
        &self,
        request: &R,
        highest: i16,
        within: Option<Duration>,
        code: impl Fn(&R::Response) -> Option<i16>,
    ) -> Result<R::Response> {
        self.call_versioned(|_| request.clone(), highest, within, code).await
    }

    /// Like [`Coordinator::call`], for a request whose fields depend on the version.
    pub(crate) async fn call_versioned<R: Request>(
        &self,
        request: impl Fn(i16) -> R,
        highest: i16,
        within: Option<Duration>,
        code: impl Fn(&R::Response) -> Option<i16>,
    ) -> Result<R::Response> {
        let (broker, connection) = self.connection().await?;
        let version = connection.version(R::KEY)?.min(highest);
        let response = connection.send_with_timeout(&request(version), version, within)?;
        let response = self.unless_replaced(broker, response).await;
        let code = response.as_ref().ok().and_then(code).map_or(ErrorCode::None, ErrorCode::from_number);
        let has_moved_away = matches!(code, ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable);
        if response.is_err() || has_moved_away {
            self.forget();
        }
        if has_moved_away || code == ErrorCode::CoordinatorLoadInProgress {
            let doing = format!("calling the coordinator of {} {}", self.key_type, self.key);
            let advice = "it is starting, or short of memory; if this lasts, see `highwater cluster health`";
            return Err(Error::broker(code, &doing, (!has_moved_away).then_some(advice)));
        }
        response
    }

    /// Drops the connection and its unanswered requests. The next call finds the coordinator again.
    pub(crate) fn forget(&self) {
        self.connection.lock().take();
    }

    /// Awaits a coordinator's response. Fails if the response is overdue and the cluster reports another broker as the
    /// coordinator.
    async fn unless_replaced<T>(&self, broker: i32, response: impl Future<Output = Result<T>>) -> Result<T> {
        tokio::select! {
            biased;
            response = response => response,
            error = self.wait_for_successor(broker) => Err(error),
        }
    }

    async fn wait_for_successor(&self, silent: i32) -> Error {
        let Self { client, key_type, key, .. } = self;
        loop {
            tokio::time::sleep(SILENT_BROKER).await;
            client.note_silence(silent);
            // In a box, so that the future of each request stays small.
            if let Ok(Broker { id, .. }) = Box::pin(client.coordinator(*key_type, key)).await
                && id != silent
            {
                let message =
                    format!("broker {silent} does not respond, and broker {id} now coordinates {key_type} {key}");
                return Error::new(Kind::TimedOut, message);
            }
        }
    }

    async fn connection(&self) -> Result<(i32, Arc<Connection>)> {
        if let Some(open) = self.connection.lock().as_ref().filter(|(_, connection)| self.client.is_current(connection))
        {
            return Ok(open.clone());
        }
        let found = self.client.coordinator(self.key_type, &self.key).await;
        let needed = if self.key_type == KeyType::Group { Operation::Read } else { Operation::Write };
        let broker = found.map_err(|error| error.needing(needed))?;
        let opening = Box::pin(self.client.new_connection_to(&broker));
        let opened = Arc::new(self.unless_replaced(broker.id, opening).await?);
        *self.connection.lock() = Some((broker.id, Arc::clone(&opened)));
        Ok((broker.id, opened))
    }
}

impl Client {
    /// Finds the coordinator of a group or a transactional id.
    pub(crate) async fn coordinator(&self, key_type: KeyType, key: &str) -> Result<Broker> {
        let response = self.call_any_versioned(|version| find_request(key_type, key, version)).await?;

        let what = || format!("finding the coordinator of {key_type} {key}");
        match response.coordinators.into_iter().next() {
            Some(coordinator) => {
                let checked = check_code(coordinator.error_code, what, coordinator.error_message.as_deref());
                checked.needs(self, Operation::Describe, key)?;
                Ok(Broker { id: coordinator.node_id, host: coordinator.host, port: coordinator.port, rack: None })
            }
            None => {
                let checked = check_code(response.error_code, what, response.error_message.as_deref());
                checked.needs(self, Operation::Describe, key)?;
                Ok(Broker { id: response.node_id, host: response.host, port: response.port, rack: None })
            }
        }
    }
}

fn find_request(key_type: KeyType, key: &str, version: i16) -> FindCoordinatorRequest {
    // Old versions have a field for a single key.
    let takes_several = version >= 4;
    FindCoordinatorRequest {
        key: if takes_several { String::new() } else { key.to_owned() },
        coordinator_keys: if takes_several { vec![key.to_owned()] } else { Vec::new() },
        key_type: key_type as i8,
    }
}
