// The topic, its records, and the requests that write and read them. Each batch has one record, whose key is a serial number.

package main

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	topic          = "records"
	partitionCount = 8
	produceVersion = 7
	fetchVersion   = 4
	// The base offset and the length come before what the length of a batch counts.
	batchPrefixBytes = 12
	// The checksum of a batch covers all that follows it.
	checksumStart, checksumEnd = 17, 21
)

var (
	value      = bytes.Repeat([]byte("0123456789abcdef"), 32<<10)
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

func createTopic(node *node) error {
	if err := eventually(node, func() error { return node.command("cluster", "health") }); err != nil {
		return err
	}
	if err := node.command("topic", "create", topic, "-p", strconv.Itoa(partitionCount)); err != nil {
		return err
	}
	return node.command("cluster", "health", "--wait", "20")
}

func produceRequest(serial int32) *kmsg.ProduceRequest {
	partition := kmsg.ProduceRequestTopicPartition{Partition: serial % partitionCount, Records: encodeBatch(serial)}
	return &kmsg.ProduceRequest{
		Version:       produceVersion,
		Acks:          -1,
		TimeoutMillis: int32(patience.Milliseconds()),
		Topics:        []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{partition}}},
	}
}

// Takes the offset of each partition to read.
func fetchRequest(offsets map[int32]int64) *kmsg.FetchRequest {
	var partitions []kmsg.FetchRequestTopicPartition
	for partition, offset := range offsets {
		partitions = append(partitions, kmsg.FetchRequestTopicPartition{Partition: partition, FetchOffset: offset, PartitionMaxBytes: 2 * mib})
	}
	return &kmsg.FetchRequest{
		Version:       fetchVersion,
		ReplicaID:     -1,
		MaxWaitMillis: 500,
		MinBytes:      1,
		MaxBytes:      50 * mib,
		Topics:        []kmsg.FetchRequestTopic{{Topic: topic, Partitions: partitions}},
	}
}

func key(serial int32) []byte {
	return strconv.AppendInt(nil, int64(serial), 10)
}

func encodeBatch(serial int32) []byte {
	fields := []byte{0, 0, 0} // attributes, timestamp delta and offset delta
	fields = binary.AppendVarint(fields, int64(len(key(serial))))
	fields = append(fields, key(serial)...)
	fields = binary.AppendVarint(fields, int64(len(value)))

	const noHeaders = 0
	now := time.Now().UnixMilli()
	header := kmsg.RecordBatch{Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1}

	batch := header.AppendTo(make([]byte, 0, len(value)+128))
	batch = binary.AppendVarint(batch, int64(len(fields)+len(value)+1))
	batch = append(batch, fields...)
	batch = append(batch, value...)
	batch = append(batch, noHeaders)

	binary.BigEndian.PutUint32(batch[batchPrefixBytes-4:], uint32(len(batch)-batchPrefixBytes))
	binary.BigEndian.PutUint32(batch[checksumStart:], crc32.Checksum(batch[checksumEnd:], castagnoli))
	return batch
}

// Returns the offset and the record of the first batch.
func decodeBatch(batches []byte) (int64, kmsg.Record, error) {
	var batch kmsg.RecordBatch
	var record kmsg.Record
	if err := batch.ReadFrom(batches); err != nil {
		return 0, record, err
	}

	err := record.ReadFrom(batch.Records)
	return batch.FirstOffset, record, err
}
