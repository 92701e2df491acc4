//! `cluster quorum`: shows the Raft group of the controller.

use highwater_client::admin::{Quorum, QuorumMember};
use highwater_common::silence;
use serde::Serialize;

use super::ClusterArguments;
use crate::failure::Failure;
use crate::{now_ms, output};

/// The output of `cluster quorum --json`.
#[derive(Serialize)]
struct QuorumObject {
    leader: i32,
    epoch: i32,
    high_watermark: i64,
    members: Vec<QuorumMemberObject>,
}

#[derive(Serialize)]
struct QuorumMemberObject {
    broker: i32,
    role: &'static str,
    log_end: i64,
    lag: i64,
    heard_at: i64,
    state: &'static str,
}

/// Runs `cluster quorum`.
pub(super) async fn run(arguments: ClusterArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let quorum = client.admin().describe_quorum().await?;
    let silent = silence::silent_brokers(&client, &client.admin().describe_cluster().await?).await;

    // A member need not be a broker: it may not have started yet, or be one of Apache Kafka's separate controllers.
    let state = |member: &QuorumMember| silence::state(silent.contains_key(&member.broker) || member.heard_at < 0);

    if arguments.json {
        let mut members = Vec::new();
        for member in &quorum.members {
            members.push(QuorumMemberObject {
                broker: member.broker,
                role: role(&quorum, member),
                log_end: member.log_end,
                lag: lag(&quorum, member),
                heard_at: member.heard_at,
                state: state(member),
            });
        }
        let Quorum { leader, epoch, high_watermark, .. } = quorum;
        return output::object(&QuorumObject { leader, epoch, high_watermark, members });
    }

    let now = now_ms();
    let mut rows = Vec::new();
    for member in &quorum.members {
        let heard = match member.heard_at {
            -1 => "never".to_owned(),
            at => format!("{} ms ago", now.saturating_sub(at).max(0)),
        };
        let log_end = member.log_end.to_string();
        let lag = lag(&quorum, member).to_string();
        let role = role(&quorum, member).to_owned();
        rows.push(vec![member.broker.to_string(), role, log_end, lag, heard, state(member).to_owned()]);
    }

    output::line(&format!("epoch {}, committed up to {}", quorum.epoch, quorum.high_watermark))?;
    output::table(&["BROKER", "ROLE", "LOG-END", "LAG", "HEARD", "STATE"], &rows)
}

fn lag(quorum: &Quorum, member: &QuorumMember) -> i64 {
    quorum.high_watermark.saturating_sub(member.log_end).max(0)
}

fn role(quorum: &Quorum, member: &QuorumMember) -> &'static str {
    match member.is_voter {
        true if member.broker == quorum.leader => "leader",
        true => "voter",
        false => "observer",
    }
}
