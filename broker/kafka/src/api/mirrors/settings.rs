//! Creates a mirror, or alters its settings, once the source has answered with them.

use std::sync::Arc;

use highwater_client::registry::SoftDeleted;
use highwater_core::controller::mirrors::{Action, Edit, Mirror};
use highwater_core::rejection::Rejection;
use highwater_features::mirror::findings::Finding;
use highwater_features::mirror::settings::{self, side_of};
use highwater_features::mirror::state::{self, Report};
use highwater_features::mirror::{self, Source};
use highwater_features::mirror::{REGISTRY, SOURCE};
use highwater_features::server::Server;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_mirrors_response::AlterFinding;
use highwater_protocol::message::{AlterMirrorsRequest, AlterMirrorsResponse};
use highwater_protocol::mirror::Severity;

pub(super) async fn create(
    server: &Arc<Server>,
    request: &AlterMirrorsRequest,
    response: &mut AlterMirrorsResponse,
) -> Result<(), Rejection> {
    let id = server.node().random_id().as_bytes().to_vec();
    let mut mirror = Mirror { name: request.name.clone(), id, revision: 1, ..Mirror::default() };
    mirror.settings.insert(settings::ALL_ACLS.to_owned(), false.to_string());
    response.changed = settings::change(&mut mirror, &request.settings).map_err(invalid)?;
    mirror.source_cluster_id = cluster_id(&checked(server, &mirror)?).await?;
    response.source_cluster_id.clone_from(&mirror.source_cluster_id);
    if mirror.source_cluster_id == server.image().cluster_id.to_string() {
        return Err(invalid("the source is this cluster: name the brokers of the other one".to_owned()));
    }

    let report = state::dry_run(server.mirrors(), &mirror, &checked(server, &mirror)?).await.map_err(unusable)?;
    let blocking = report.findings.iter().find(|finding| finding.severity == Severity::Blocking);
    let rejection = if request.validate_only { None } else { blocking.map(|finding| finding.message.clone()) };
    add_report(report, response);
    match rejection {
        Some(why) => Err(Rejection::new(ErrorCode::PolicyViolation, why)),
        None => put(server, request, mirror).await,
    }
}

fn add_report(report: Report, response: &mut AlterMirrorsResponse) {
    let count = |count: Option<usize>| count.map_or(-1, |count| count as i32);
    let findings = report.findings.into_iter().map(|Finding { severity, kind, name, message, .. }| AlterFinding {
        severity: severity.number(),
        kind: kind.name().to_owned(),
        name,
        message,
    });
    response.findings = findings.collect();
    response.topics = report.topics;
    response.groups = count(report.groups);
    response.acls = count(report.acls);
    response.quotas = count(report.quotas);
    response.schemas = count(report.schemas);
    response.free_bytes = report.free_bytes.unwrap_or(-1);
}

pub(super) async fn alter(
    server: &Arc<Server>,
    request: &AlterMirrorsRequest,
    old: &Mirror,
    response: &mut AlterMirrorsResponse,
) -> Result<(), Rejection> {
    let mut mirror = Mirror { revision: old.revision + 1, ..old.clone() };
    response.changed = settings::change(&mut mirror, &request.settings).map_err(invalid)?;
    let source = checked(server, &mirror)?;
    if !request.force && response.changed.iter().any(|name| side_of(name) == SOURCE) {
        // Connecting is the check: the gate of `Source` refuses a broker with another cluster id.
        cluster_id(&source).await?;
    }
    let checks_registry = !request.force && response.changed.iter().any(|name| side_of(name) == REGISTRY);
    if checks_registry && let Some(registry) = source.registry() {
        registry.subjects(None, SoftDeleted::Exclude).await.map_err(|error| unusable(error.to_string()))?;
    }
    if response.changed.is_empty() { Ok(()) } else { put(server, request, mirror).await }
}

/// Validates a mirror's settings as far as possible without connecting to the source.
fn checked(server: &Server, mirror: &Mirror) -> Result<Source, Rejection> {
    Edit::new(mirror, Action::Put(mirror.clone())).check(&server.image(), server.node().static_config())?;
    let source = Source::new(server.mirrors(), mirror).map_err(invalid)?;
    match source.settings.from_ms.filter(|from_ms| *from_ms > server.clock().wall.0) {
        Some(from_ms) => {
            Err(invalid(format!("from={from_ms} is in the future: name an earlier time, in ms since 1970")))
        }
        None => Ok(source),
    }
}

/// Connects to the source, and returns its cluster id.
async fn cluster_id(source: &Source) -> Result<String, Rejection> {
    let metadata = source.client().await.map_err(unusable)?.metadata(Some(&[])).await;
    let cluster_id = metadata.map_err(|error| unusable(error.to_string()))?.cluster_id;
    let cluster_id = cluster_id.filter(|id| !id.is_empty());
    cluster_id.ok_or_else(|| unusable("it has no cluster id, by which the mirror could know it again".to_owned()))
}

async fn put(server: &Arc<Server>, request: &AlterMirrorsRequest, mirror: Mirror) -> Result<(), Rejection> {
    if !request.validate_only {
        mirror::edit(server.mirrors(), &mirror, Action::Put(mirror.clone())).await?;
    }
    Ok(())
}

fn invalid(why: String) -> Rejection {
    Rejection::new(ErrorCode::InvalidConfig, why)
}

fn unusable(why: String) -> Rejection {
    Rejection::new(ErrorCode::PolicyViolation, format!("cannot use the source: {why}"))
}
