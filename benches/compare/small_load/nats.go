// The same load for NATS JetStream, through its own client.
//
// A partition becomes a subject, and each consumer has one stream of such subjects. The streams' leaders are spread over the nodes,
// and all clients connect to the leader, as Kafka's do. Producers ask for no deduplication, and consumers acknowledge nothing.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

func connectNats(l *load, given shape, addresses []string) {
	for number := range given.consumers {
		address := addresses[number%len(addresses)]
		stream := fmt.Sprintf("%s-%d", given.topic, number)
		node := dialNats(address)
		await(func() error { return createStream(node, stream, len(addresses)) })
		await(func() error { return consumeStream(l, node, stream) })

		var partitions []int32
		for partition := number; partition < given.partitions; partition += given.consumers {
			partitions = append(partitions, int32(partition))
		}
		for range given.producers {
			l.lanes = append(l.lanes, newStreamLane(l, dialNats(address), stream, partitions))
		}
	}
}

func dialNats(address string) (node *nats.Conn) {
	onError := nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { check(err) })
	await(func() (err error) {
		node, err = nats.Connect(address, nats.NoReconnect(), onError)
		return err
	})
	return node
}

// Fails until this node leads the stream.
func createStream(node *nats.Conn, stream string, replicas int) error {
	jetStream := must(node.JetStream())
	config := nats.StreamConfig{Name: stream, Subjects: []string{stream + ".*"}, Storage: nats.FileStorage, Replicas: replicas}
	info, err := jetStream.AddStream(&config)
	if err != nil || info.Cluster.Leader == node.ConnectedServerName() {
		return err
	}

	placement := fmt.Appendf(nil, `{"placement": {"preferred": %q}}`, node.ConnectedServerName())
	_, err = node.Request("$JS.API.STREAM.LEADER.STEPDOWN."+stream, placement, time.Second)
	return errors.Join(fmt.Errorf("%s does not lead %s", node.ConnectedServerName(), stream), err)
}

// NATS puts a consumer on any replica. This fails if that is a follower, which would deliver later than the leader.
func consumeStream(l *load, node *nats.Conn, stream string) error {
	jetStream := must(node.JetStream())
	config := nats.ConsumerConfig{
		DeliverSubject: nats.NewInbox(),
		DeliverPolicy:  nats.DeliverNewPolicy,
		AckPolicy:      nats.AckNonePolicy,
		Replicas:       1,
		MemoryStorage:  true,
	}
	info, err := jetStream.AddConsumer(stream, &config)
	if err != nil {
		return err
	}
	if info.Cluster.Leader != node.ConnectedServerName() {
		return errors.Join(fmt.Errorf("the consumer of %s is on a follower", stream), jetStream.DeleteConsumer(stream, info.Name))
	}

	must(node.Subscribe(config.DeliverSubject, func(message *nats.Msg) { l.arrived(message.Data) }))
	check(node.Flush())
	return nil
}

// Sends what the client's PublishAsync does, without the cost of a future for each record.
func newStreamLane(l *load, node *nats.Conn, stream string, partitions []int32) *lane {
	inbox := nats.NewInbox() + "."
	lane := &lane{partitions: partitions}
	lane.send = func(number int, partition int32, value []byte) {
		check(node.PublishRequest(stream+"."+strconv.Itoa(int(partition)), inbox+strconv.Itoa(number), value))
	}

	must(node.Subscribe(inbox+"*", func(message *nats.Msg) {
		var reply nats.PubAck
		if json.Unmarshal(message.Data, &reply) != nil || reply.Sequence == 0 {
			fail("%s rejected a record: %v %s", stream, message.Header, message.Data)
		}
		l.acknowledged(lane, must(strconv.Atoi(strings.TrimPrefix(message.Subject, inbox))))
	}))
	check(node.Flush())
	return lane
}
