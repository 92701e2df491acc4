// Idempotent producers and consumers with fetch sessions. They send raw requests, and do not follow a change of leaders.

package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	allReplicas     = -1
	latestTimestamp = -1
	// Positions in a batch.
	lengthStart, lengthEnd = 8, 12
	crcStart, crcEnd       = 17, 21
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type topic struct {
	name string
	id   [16]byte
	// By the address of their leader.
	partitions map[string][]int32
}

func connectKafka(l *load, given shape, addresses []string) {
	bootstrap := dial(addresses[0])
	defer bootstrap.socket.Close()
	topic := &topic{name: given.topic}
	await(func() error { return topic.findLeaders(bootstrap) })

	for address, partitions := range topic.partitions {
		// Each consumer has a range of partitions, as in a group, and so fetches from all nodes.
		assignments := map[int][]int32{}
		for _, partition := range partitions {
			consumer := int(partition) * given.consumers / given.partitions
			assignments[consumer] = append(assignments[consumer], partition)
		}
		for _, assigned := range assignments {
			node := dial(address)
			go topic.consume(l, node, topic.endOffsets(node, assigned))
		}
	}

	for range given.producers {
		producerID := newProducerID(bootstrap)
		for address, partitions := range topic.partitions {
			l.lanes = append(l.lanes, topic.newLane(l, dial(address), producerID, partitions))
		}
	}
}

// Fails while a leader may still move, or a replica is behind.
func (t *topic) findLeaders(node *connection) error {
	request := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &t.name}}}
	response := node.call(request).(*kmsg.MetadataResponse)
	addresses := map[int32]string{}
	for _, broker := range response.Brokers {
		addresses[broker.NodeID] = net.JoinHostPort(broker.Host, fmt.Sprint(broker.Port))
	}

	t.id = response.Topics[0].TopicID
	t.partitions = map[string][]int32{}
	for _, partition := range response.Topics[0].Partitions {
		if partition.Leader != partition.Replicas[0] || len(partition.ISR) < len(partition.Replicas) {
			return fmt.Errorf("partition %d lacks its preferred leader or an in-sync replica", partition.Partition)
		}
		address := addresses[partition.Leader]
		t.partitions[address] = append(t.partitions[address], partition.Partition)
	}
	return kafkaError(kmsg.Metadata, response.Topics[0].ErrorCode)
}

func newProducerID(node *connection) int64 {
	request := kmsg.NewPtrInitProducerIDRequest()
	request.Version = 4
	var response *kmsg.InitProducerIDResponse
	await(func() error {
		response = node.call(request).(*kmsg.InitProducerIDResponse)
		return kafkaError(kmsg.InitProducerID, response.ErrorCode)
	})
	return response.ProducerID
}

func (t *topic) newLane(l *load, node *connection, producerID int64, partitions []int32) *lane {
	request := &kmsg.ProduceRequest{Version: 11, Acks: allReplicas, TimeoutMillis: 30_000}
	request.Topics = []kmsg.ProduceRequestTopic{{Topic: t.name, Partitions: make([]kmsg.ProduceRequestTopicPartition, 1)}}
	content := &request.Topics[0].Partitions[0]
	sequences := map[int32]int32{}

	lane := &lane{partitions: partitions}
	lane.send = func(number int, partition int32, value []byte) {
		content.Partition = partition
		content.Records = encodeBatch(content.Records, producerID, sequences[partition], value)
		sequences[partition]++
		node.write(request, number)
	}

	response := request.ResponseKind().(*kmsg.ProduceResponse)
	go func() {
		for {
			number := node.read(response)
			check(kafkaError(kmsg.Produce, response.Topics[0].Partitions[0].ErrorCode))
			l.acknowledged(lane, number)
		}
	}()
	return lane
}

// Overwrites the buffer with a batch of one record.
func encodeBatch(buffer []byte, producerID int64, sequence int32, value []byte) []byte {
	record := kmsg.Record{Value: value}
	// The length does not count itself, and takes one byte while it is zero.
	record.Length = int32(len(record.AppendTo(buffer[:0])) - 1)

	timestamp := time.Now().UnixMilli()
	header := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1,
		Magic:                2,
		FirstTimestamp:       timestamp,
		MaxTimestamp:         timestamp,
		ProducerID:           producerID,
		FirstSequence:        sequence,
		NumRecords:           1,
	}
	batch := record.AppendTo(header.AppendTo(buffer[:0]))
	binary.BigEndian.PutUint32(batch[lengthStart:], uint32(len(batch)-lengthEnd))
	binary.BigEndian.PutUint32(batch[crcStart:], crc32.Checksum(batch[crcEnd:], castagnoli))
	return batch
}

func (t *topic) endOffsets(node *connection, partitions []int32) []kmsg.FetchRequestTopicPartition {
	request := kmsg.NewPtrListOffsetsRequest()
	request.Version = 7
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.name}}
	for _, partition := range partitions {
		query := kmsg.NewListOffsetsRequestTopicPartition()
		query.Partition = partition
		query.Timestamp = latestTimestamp
		request.Topics[0].Partitions = append(request.Topics[0].Partitions, query)
	}

	var offsets []kmsg.FetchRequestTopicPartition
	for _, partition := range node.call(request).(*kmsg.ListOffsetsResponse).Topics[0].Partitions {
		check(kafkaError(kmsg.ListOffsets, partition.ErrorCode))
		offsets = append(offsets, fetchFrom(partition.Partition, partition.Offset))
	}
	return offsets
}

func fetchFrom(partition int32, offset int64) kmsg.FetchRequestTopicPartition {
	fetch := kmsg.NewFetchRequestTopicPartition()
	fetch.Partition = partition
	fetch.FetchOffset = offset
	fetch.PartitionMaxBytes = 1 << 20
	return fetch
}

// Fetches with the defaults of Java's consumer. A request names only the offsets that the session does not know yet.
func (t *topic) consume(l *load, node *connection, changed []kmsg.FetchRequestTopicPartition) {
	request := kmsg.NewPtrFetchRequest()
	request.Version = 16
	request.MaxWaitMillis = 500
	request.MinBytes = 1
	request.MaxBytes = 50 << 20

	for request.SessionEpoch = 0; ; request.SessionEpoch++ {
		request.Topics = request.Topics[:0]
		if len(changed) > 0 {
			request.Topics = append(request.Topics, kmsg.FetchRequestTopic{TopicID: t.id, Partitions: changed})
		}
		response := node.call(request).(*kmsg.FetchResponse)
		check(kafkaError(kmsg.Fetch, response.ErrorCode))
		if response.SessionID == 0 {
			fail("%s created no fetch session", node.socket.RemoteAddr())
		}
		request.SessionID = response.SessionID

		changed = changed[:0]
		for _, fetched := range response.Topics {
			for _, partition := range fetched.Partitions {
				check(kafkaError(kmsg.Fetch, partition.ErrorCode))
				if next := deliver(l, partition.RecordBatches); next > 0 {
					changed = append(changed, fetchFrom(partition.Partition, next))
				}
			}
		}
	}
}

// Returns the offset after the last whole batch, or zero if there is none.
func deliver(l *load, batches []byte) (next int64) {
	for len(batches) >= lengthEnd {
		size := lengthEnd + int(binary.BigEndian.Uint32(batches[lengthStart:]))
		if size > len(batches) {
			break
		}

		var batch kmsg.RecordBatch
		check(batch.ReadFrom(batches[:size]))
		if uint32(batch.CRC) != crc32.Checksum(batches[crcEnd:size], castagnoli) {
			fail("the batch at offset %d has a wrong CRC", batch.FirstOffset)
		}
		var record kmsg.Record
		check(record.ReadFrom(batch.Records))
		l.arrived(record.Value)

		next = batch.FirstOffset + 1
		batches = batches[size:]
	}
	return next
}
