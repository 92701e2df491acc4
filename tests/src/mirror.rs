//! The requests of the tests of mirrors. The mirror is `old`, and its first topic is `t`.

use std::time::Duration;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_mirrors_request::AlteredMirrorSetting;
use highwater_protocol::message::describe_mirrors_response::{DescribedMirror, MirroredPartition};
use highwater_protocol::message::{AlterMirrorsRequest, AlterMirrorsResponse, DescribeMirrorsRequest};
use highwater_protocol::mirror::{CopyState, MirrorOperation};

use crate::wait;
use crate::wire::Wire;

/// How long a test waits for a mirror.
pub const DEADLINE: Duration = Duration::from_secs(60);

/// Returns a request without options.
pub fn request(operation: MirrorOperation, settings: &[(&str, &str)]) -> AlterMirrorsRequest {
    let setting = |(name, value): &(&str, &str)| AlteredMirrorSetting {
        name: (*name).to_owned(),
        value: Some((*value).to_owned()),
    };
    let settings = settings.iter().map(setting).collect();
    AlterMirrorsRequest { name: "old".to_owned(), operation: operation.number(), settings, ..Default::default() }
}

/// Sends a request that has to succeed.
#[track_caller]
pub fn accepted(wire: &mut Wire, request: &AlterMirrorsRequest) -> AlterMirrorsResponse {
    let response = wire.call(request, 0).expect("answers");
    assert_eq!(response.error_code, 0, "{response:?}");
    response
}

/// Sends a request that has to fail with a code and a text.
#[track_caller]
pub fn rejected(wire: &mut Wire, request: &AlterMirrorsRequest, code: ErrorCode, text: &str) -> AlterMirrorsResponse {
    let response = wire.call(request, 0).expect("answers");
    let has_text = response.error_message.as_ref().is_some_and(|message| message.contains(text));
    assert!(response.error_code == code.number() && has_text, "{response:?}");
    response
}

/// Returns what one node says about the mirror, if it exists.
pub fn describe(wire: &mut Wire) -> Option<DescribedMirror> {
    wire.call(&DescribeMirrorsRequest { name: None, include_partitions: true }, 0).expect("answers").mirrors.pop()
}

/// Waits until a node leads a partition of `t`, in a state and with an end.
#[track_caller]
pub fn wait_for(wire: &mut Wire, partition: i32, state: CopyState, end: i64) -> MirroredPartition {
    wait_until(wire, partition, |one| one.state == state.name() && one.copied_end == end)
}

/// Waits until something is true of a partition of `t` that a node leads. Prints each change, for a test that fails.
#[track_caller]
pub fn wait_until(wire: &mut Wire, partition: i32, holds: impl Fn(&MirroredPartition) -> bool) -> MirroredPartition {
    let mut last = None;
    wait::until_some(&format!("partition {partition} is as expected"), DEADLINE, || {
        std::thread::sleep(Duration::from_millis(10));
        let topic = describe(wire)?.topics.into_iter().find(|topic| topic.name == "t")?;
        let one = topic.partitions.into_iter().find(|one| one.partition == partition)?;
        let shown = Some((one.state.clone(), one.copied_end, one.error.clone()));
        if std::mem::replace(&mut last, shown) != last {
            println!("{one:?}");
        }
        holds(&one).then_some(one)
    })
}
