//! AlterReplicaLogDirs, on a broker with one directory.

use highwater_protocol::api::ApiKey;
use highwater_protocol::message::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use highwater_protocol::message::{AlterReplicaLogDirsRequest, DescribeLogDirsRequest};

use super::{Scenario, UNKNOWN};
use crate::side::Side;

pub(super) const SCENARIOS: [Scenario; 1] = [Scenario { key: ApiKey::AlterReplicaLogDirs, name: "moved", run: moved }];

fn request(path: &str, topic: &str, partitions: &[i32]) -> AlterReplicaLogDirsRequest {
    let topics = vec![AlterReplicaLogDirTopic { name: topic.to_owned(), partitions: partitions.to_vec() }];
    AlterReplicaLogDirsRequest { dirs: vec![AlterReplicaLogDir { path: path.to_owned(), topics }] }
}

fn moved(side: &mut Side) {
    let a = side.make("a", 2, &[]);
    let own = side.setup(&DescribeLogDirsRequest { topics: None }, 4).results.remove(0).log_dir;
    side.case("none", &AlterReplicaLogDirsRequest::default());
    side.case("no-partition", &request(&own, &a.name, &[]));
    side.case("to-its-own", &request(&own, &a.name, &[0]));
    side.case("twice", &request(&own, &a.name, &[1, 1]));
    side.case("to-another", &request("/no/such/directory", &a.name, &[0]));
    side.case("to-a-relative-one", &request("any", &a.name, &[0]));
    side.case("unknown-partition", &request(&own, &a.name, &[7]));
    side.case("unknown-topic", &request(&own, UNKNOWN, &[0]));
    side.case("unknown-topic-to-another", &request("/no/such/directory", UNKNOWN, &[0]));
}
