//! What a service brings along from librdkafka.

use highwater_client::Record;

use super::TopicWithGroup;

/// With the defaults of both clients, 49 of 60 keys changed their partition. The checksums are those of the partitions
/// that librdkafka 2.16 reported for the same keys.
#[tokio::test]
async fn ten_thousand_keys_get_the_partitions_of_librdkafka() {
    let fixture = TopicWithGroup::with_partitions(13).await;
    for (name, checksum) in [
        ("consistent", 0xc0f7_c52c),
        ("consistent_random", 0xc0f7_c52c),
        ("murmur2", 0x4928_df10),
        ("murmur2_random", 0x4928_df10),
        ("fnv1a", 0x9435_b247),
        ("fnv1a_random", 0x9435_b247),
    ] {
        let producer = fixture.client.producer().set("partitioner", name).expect("is known").build();
        let mut deliveries = Vec::new();
        for number in 0..10_000 {
            let key = format!("{}{number}", "é".repeat(number % 5));
            deliveries.push(producer.enqueue(Record::new(&fixture.name).key(key)).await.expect("there is room"));
        }

        let mut partitions = Vec::new();
        for delivery in deliveries {
            partitions.push(delivery.await.expect("is written").partition as u8);
        }
        assert_eq!(crc32fast::hash(&partitions), checksum, "{name}");
    }
}

/// These names were unknown, and the most similar ones that the errors suggested meant something else.
#[tokio::test]
async fn properties_of_librdkafka_take_effect_or_name_ours() -> highwater_client::Result<()> {
    let fixture = TopicWithGroup::new().await;
    let producer = fixture.client.producer().set("message.timeout.ms", "0")?.set("queue.buffering.max.kbytes", "1")?;
    let producer = producer.set("request.required.acks", "0")?.build();
    assert_eq!(producer.send(fixture.record()).await?.offset, -1);
    let error = producer.send(fixture.record().value(vec![0; 2000])).await.expect_err("is too large");
    assert!(error.to_string().contains("allows 1024"), "{error}");

    let consumer = fixture.client.consumer().set("enable.partition.eof", "false")?.set("fetch.wait.max.ms", "10")?;
    for (key, value, ours) in [
        ("enable.partition.eof", "true", "Consumer::lag"),
        ("queued.min.messages", "1000", "queued.max.bytes"),
        ("retries", "3", "delivery.timeout.ms"),
        ("metadata.broker.list", "localhost", "Client::builder"),
        ("queue.buffering.max.ms", "5", "client.producer()"),
    ] {
        let error = consumer.clone().set(key, value).expect_err(key).to_string();
        assert!(error.contains(key) && error.contains(ours), "{error}");
    }
    Ok(())
}
