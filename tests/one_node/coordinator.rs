//! FindCoordinator, and the topic `__consumer_offsets`.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::FindCoordinatorRequest;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::node::TestNode;

const OFFSETS: &str = "__consumer_offsets";

#[test]
fn the_first_request_creates_the_topic() {
    let settings = &[("offsets.topic.num.partitions", "7")];
    let mut node = TestNode::start(settings);
    let mut wire = node.connect();
    assert!(calls::metadata(&mut wire, None).expect("answers").is_empty());
    let one = FindCoordinatorRequest { key: "orders".to_owned(), ..Default::default() };
    let found = wire.call(&one, 3).expect("answers");
    assert_eq!((found.error_code, found.node_id, found.port), (0, 1, i32::from(node.process.kafka().port())));
    let many = FindCoordinatorRequest { coordinator_keys: vec!["a".into(), "b".into()], ..Default::default() };
    let found = wire.call(&many, 6).expect("answers").coordinators;
    assert_eq!(found.iter().map(|one| (one.key.as_str(), one.node_id)).collect::<Vec<_>>(), [("a", 1), ("b", 1)]);
    let transaction = FindCoordinatorRequest { key_type: 1, ..many };
    let found = wire.call(&transaction, 6).expect("answers").coordinators;
    assert_eq!(found.iter().map(|one| (one.key.as_str(), one.node_id)).collect::<Vec<_>>(), [("a", 1), ("b", 1)]);
    let made = calls::metadata(&mut wire, Some(&["__transaction_state"])).expect("answers").remove(0);
    assert_eq!((made.partitions.len(), made.is_internal), (50, true));

    let made = calls::metadata(&mut wire, Some(&[OFFSETS])).expect("answers").remove(0);
    assert_eq!((made.partitions.len(), made.is_internal), (7, true));
    assert_eq!(calls::list_offset(&mut wire, OFFSETS, 6, -1).expect("answers").offset, 0);
    assert_eq!(calls::fetch(&mut wire, OFFSETS, 6, 0).expect("answers").error_code, 0);
    let mut batch = BatchBuilder::new(Compression::None);
    batch.push(&Record::new(Some("k"), Some("v"), 0));
    let refused = calls::produce(&mut wire, OFFSETS, 6, -1, batch.build().expect("a batch")).expect("answers");
    assert_eq!(ErrorCode::from_number(refused.error_code), ErrorCode::InvalidTopicException);

    node.restart();
    let mut wire = node.connect();
    assert_eq!(wire.call(&one, 0).expect("answers").node_id, 1);
    let kept = calls::metadata(&mut wire, Some(&[OFFSETS])).expect("answers").remove(0);
    assert_eq!(kept.topic_id, made.topic_id);
}
