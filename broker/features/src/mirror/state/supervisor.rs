//! Repeats the passes of each mirror while this node leads the controller.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::controller::findings::KeptFinding;
use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::Mirror;
use highwater_core::controller::restore::Step;
use highwater_core::rejection::Rejection;
use highwater_protocol::mirror::Severity;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::offsets::LocalRanges;
use super::pass::Pass;
use crate::backup::make_step;
use crate::mirror::findings::{Finding, FindingKind};
use crate::mirror::limits::{
    MIRROR_ITEM_INTERVAL, MIRROR_LONGEST_INTERVAL, MIRROR_OFFSETS_INTERVAL, MIRROR_STATE_CHECK, MIRROR_STATE_INTERVAL,
    MIRROR_STATE_RETRY,
};
use crate::mirror::service::MirrorPart;
use crate::mirror::service::Mirrors;
use crate::mirror::source::Source;

/// The longest pause after a slow sync pass, in intervals. Slow passes get longer pauses, so that a large source is not
/// queried all the time.
const LONGEST_PAUSE: u32 = 6;
/// The kinds of findings that only matter while a mirror copies, and are dropped at its promotion.
const ABOUT_COPYING: [FindingKind; 3] = [FindingKind::Source, FindingKind::Retention, FindingKind::Pattern];

/// The tasks of a mirror, and the state of that mirror for which they were started.
struct MirrorTasks {
    mirror: Arc<Mirror>,
    tasks: JoinSet<()>,
}

/// Starts the tasks of a mirror, and starts them again whenever it changes. All of them end when this future is dropped.
pub async fn run(mirrors: Arc<Mirrors>) {
    let mut running: BTreeMap<Uuid, MirrorTasks> = BTreeMap::new();
    loop {
        sleep(MIRROR_STATE_CHECK).await;
        let image = mirrors.cluster.image();
        let leads = mirrors.cluster.node().controller().serving().is_some();

        let outdated: Vec<_> = running
            .extract_if(.., |_, started| !leads || image.mirrors.get(&started.mirror.name) != Some(&started.mirror))
            .collect();
        for (id, MirrorTasks { mirror: old, mut tasks }) in outdated {
            // The tasks end first, so that none publishes findings after those are kept or removed.
            tasks.shutdown().await;

            let new = image.mirrors.get(&old.name).filter(|new| new.uuid() == id);
            let is_promoted = new.is_some_and(|new| new.is_promoted);
            if is_promoted && !old.is_promoted {
                keep_findings(&mirrors, &old).await;
            }

            // A pause cures nothing, and a paused mirror has no pass that would find it again.
            let is_paused = new.is_some_and(|new| new.is_paused);
            if !(leads && is_paused) {
                mirrors.findings.lock().remove(&id);
            }
        }

        if !leads {
            continue;
        }
        for mirror in image.mirrors.iter() {
            running
                .entry(mirror.uuid())
                .or_insert_with(|| MirrorTasks { mirror: Arc::clone(mirror), tasks: start(&mirrors, mirror) });
        }
    }
}

/// Stores in the controller those findings of a mirror that clients will notice, because no sync pass looks for them
/// after the promotion.
async fn keep_findings(mirrors: &Arc<Mirrors>, mirror: &Mirror) {
    let mut kept = Vec::new();
    for finding in mirrors.findings_of(mirror.uuid()) {
        let is_noticed = finding.severity >= Severity::Warning && !ABOUT_COPYING.contains(&finding.kind);
        if is_noticed || finding.left_out.is_some() {
            let message = format!("mirror {} was promoted with this finding: {}", mirror.name, finding.message);
            kept.push(KeptFinding::new(&message, finding.left_out.map(|holding| (holding, finding.name.as_str()))));
        }
    }
    if !kept.is_empty()
        && let Err(Rejection { message: reason, .. }) = make_step(&mirrors.backups, Step::keep_findings(kept)).await
    {
        tracing::warn!(mirror = mirror.name, reason, "failed to keep the findings of a promoted mirror");
    }
}

fn start(mirrors: &Arc<Mirrors>, mirror: &Arc<Mirror>) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    match Source::new(mirrors, mirror).map(Arc::new) {
        Ok(source) => {
            for &part in copied_parts(mirror) {
                tasks.spawn(repeat(Arc::clone(mirrors), Arc::clone(mirror), Arc::clone(&source), part));
            }
        }
        Err(why) => publish(mirrors, mirror, MirrorPart::Topics, vec![failure(MirrorPart::Topics, &why)]),
    }
    tasks
}

async fn repeat(mirrors: Arc<Mirrors>, mirror: Arc<Mirror>, source: Arc<Source>, part: MirrorPart) {
    let mut ranges = LocalRanges::default();
    let compared = mirrors.compared(&mirrors.cluster.image(), &mirror);
    let mut of_whole_pass = Vec::new();
    let mut failing_since: Option<Instant> = None;
    loop {
        let pass = Pass::new(&mirrors, &mirror, &source);
        let began = Instant::now();
        let result = match part {
            MirrorPart::Topics => pass.copy_topics().await,
            MirrorPart::Settings => pass.copy_settings().await,
            MirrorPart::Clients => pass.copy_clients().await,
            MirrorPart::Schemas => pass.copy_schemas_in_background(&compared).await,
            MirrorPart::Offsets => pass.copy_offsets(&mut ranges).await,
        };

        let mut interval = interval_of(part, &mirrors.cluster.image(), &mirror);
        if let Some(why) = result.err().or(pass.take_failure()) {
            let failing_for = failing_since.get_or_insert(began).elapsed();
            if failing_for < MIRROR_STATE_INTERVAL {
                // An election on either side is no news.
                interval = MIRROR_STATE_RETRY;
            } else {
                // Keep the earlier findings: the operator needs them for a forced promotion.
                let findings = [vec![failure(part, &why)], pass.findings(), of_whole_pass.clone()];
                publish(&mirrors, &mirror, part, findings.concat());
            }
        } else {
            failing_since = None;
            of_whole_pass = pass.findings();
            publish(&mirrors, &mirror, part, of_whole_pass.clone());
        }

        sleep((began.elapsed() * 2).clamp(interval, interval * LONGEST_PAUSE)).await;
    }
}

fn failure(part: MirrorPart, why: &str) -> Finding {
    let message = format!("failed to copy {}, and will try again: {why:.2000}", name_of(part));
    Finding::new(Severity::Warning, FindingKind::Source, "", &message)
}

fn publish(mirrors: &Mirrors, mirror: &Mirror, part: MirrorPart, findings: Vec<Finding>) {
    mirrors.findings.lock().entry(mirror.uuid()).or_default().insert(part, findings);
}

fn name_of(part: MirrorPart) -> &'static str {
    match part {
        MirrorPart::Topics => "topics and ACLs",
        MirrorPart::Settings => "the settings of topics",
        MirrorPart::Clients => "quotas",
        MirrorPart::Schemas => "schemas",
        MirrorPart::Offsets => "the offsets of groups",
    }
}

/// Returns the interval between the sync passes for one part of a mirror. It grows with the number of topics or schemas
/// to read.
fn interval_of(part: MirrorPart, image: &Image, mirror: &Mirror) -> Duration {
    let items = match part {
        MirrorPart::Offsets => return MIRROR_OFFSETS_INTERVAL,
        MirrorPart::Topics | MirrorPart::Clients => 0,
        MirrorPart::Settings => image.mirrors.topics_of(&mirror.name).count(),
        MirrorPart::Schemas => image.registry.schema_count(),
    };
    MIRROR_ITEM_INTERVAL.saturating_mul(items as u32).clamp(MIRROR_STATE_INTERVAL, MIRROR_LONGEST_INTERVAL)
}

/// Returns the parts of a mirror's state that are currently copied. After the promotion, only group offsets are,
/// because consumers may move to this cluster later.
fn copied_parts(mirror: &Mirror) -> &'static [MirrorPart] {
    if mirror.is_paused {
        &[]
    } else if mirror.is_promoted {
        &[MirrorPart::Offsets]
    } else {
        &[MirrorPart::Topics, MirrorPart::Settings, MirrorPart::Clients, MirrorPart::Schemas, MirrorPart::Offsets]
    }
}
