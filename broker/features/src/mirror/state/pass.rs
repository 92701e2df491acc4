//! One look at a source, and what it has found.

use std::fmt::Display;
use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _};
use highwater_client::{Error, Kind};
use highwater_core::controller::holdings::Holding;
use highwater_core::controller::mirrors::{Action, Mirror};
use highwater_protocol::message::CreateTopicsResponse;
use highwater_protocol::mirror::Severity;
use parking_lot::Mutex;

use crate::mirror::findings::{Finding, FindingKind, Findings, concerns_topics};
use crate::mirror::limits::MIRROR_STATE_REQUESTS;
use crate::mirror::service::Mirrors;
use crate::mirror::source::Source;

/// One pass that copies state from a mirror's source. The other files of this folder add its methods. A method that
/// returns an error has ended the pass.
pub(super) struct Pass<'a> {
    pub(super) mirrors: &'a Arc<Mirrors>,
    pub(super) mirror: &'a Mirror,
    pub(super) source: &'a Source,
    findings: Mutex<Findings>,
    /// The first possibly temporary failure that made the pass skip something.
    failure: Mutex<Option<String>>,
}

impl<'a> Pass<'a> {
    pub(super) fn new(mirrors: &'a Arc<Mirrors>, mirror: &'a Mirror, source: &'a Source) -> Self {
        Self { mirrors, mirror, source, findings: Mutex::default(), failure: Mutex::default() }
    }

    pub(super) fn note(&self, severity: Severity, kind: FindingKind, name: &str, message: &str) {
        self.findings.lock().add(Finding::new(severity, kind, name, message));
    }

    /// Records a finding about a resource that is not copied. `cluster health` keeps showing it after the promotion,
    /// until this cluster has a resource of that name.
    pub(super) fn note_left_out(&self, holding: Holding, finding: Finding) {
        self.findings.lock().add(Finding { left_out: Some(holding), ..finding });
    }

    /// Records a finding that the mirror's user lacks a permission on the source, such as `READ on topic orders`.
    /// `otherwise` is the alternative to granting it.
    pub(super) fn note_right(&self, severity: Severity, name: &str, right: &str, otherwise: &str) {
        let message = format!("the mirror's login lacks {right}: allow that on the source, or {otherwise}");
        self.note(severity, FindingKind::Right, name, &message);
    }

    /// Records a possibly temporary failure, and lets the pass continue with the work that does not depend on it.
    pub(super) fn fail(&self, why: impl Display) {
        self.failure.lock().get_or_insert_with(|| why.to_string());
    }

    pub(super) fn findings(&self) -> Vec<Finding> {
        self.findings.lock().list()
    }

    pub(super) fn take_failure(&self) -> Option<String> {
        self.failure.lock().take()
    }

    /// Fails if the pass could not copy something that these topics need. An empty list stands for all topics.
    pub(super) fn check_complete(&self, topics: &[String]) -> Result<(), String> {
        let failure = self.take_failure();
        for finding in self.findings().into_iter().rev() {
            let is_relevant = finding.kind != FindingKind::Topic || concerns_topics(&finding.name, topics);
            if finding.severity == Severity::Blocking && is_relevant {
                return Err(finding.message);
            }
        }
        failure.map_or(Ok(()), Err)
    }

    pub(super) async fn edit(&self, action: Action) -> Result<Option<CreateTopicsResponse>, String> {
        crate::mirror::edit(self.mirrors, self.mirror, action).await.map_err(|rejection| rejection.message)
    }
}

/// Whether an error means that the source does not support the request at all, because it is too old or another
/// product.
pub(super) fn is_unsupported(error: &Error) -> bool {
    error.kind() == Kind::Protocol
}

/// Runs a few requests at a time, and returns their results in order.
pub(super) async fn concurrently<F: Future>(requests: Vec<F>) -> Vec<F::Output> {
    stream::iter(requests).buffered(MIRROR_STATE_REQUESTS).collect().await
}
