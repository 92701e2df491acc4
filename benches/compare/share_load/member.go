package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	version     = 2
	recordLimit = 1
	maxWaitMs   = 100
	// The correlation id, and the count of tagged fields.
	responseHeaderBytes = 5
)

var accept = []int8{1}

// A share session on a connection of its own.
type member struct {
	group, id  string
	topicID    [16]byte
	connection net.Conn
	reader     *bufio.Reader
	buffer     []byte
	epoch      int32
	// The records that it has, and has not acknowledged.
	held []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
}

func dial(group, id string, at partition) (*member, error) {
	connection, err := net.Dial("tcp", at.address)
	if err != nil {
		return nil, err
	}
	return &member{group: group, id: id, topicID: at.topicID, connection: connection, reader: bufio.NewReader(connection)}, nil
}

// fetch accepts the records that the member holds, and gets at most so many new ones. It returns their number.
func (m *member) fetch(maxRecords int) (count int64, err error) {
	var wanted kmsg.ShareFetchRequestTopicPartition
	for _, held := range m.held {
		batch := kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: held.FirstOffset, LastOffset: held.LastOffset, AcknowledgeTypes: accept}
		wanted.AcknowledgementBatches = append(wanted.AcknowledgementBatches, batch)
	}
	request := &kmsg.ShareFetchRequest{
		Version: version, GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.epoch,
		MaxWaitMillis: maxWaitMs, MinBytes: 1, MaxBytes: 50 << 20, MaxRecords: int32(maxRecords), BatchSize: int32(maxRecords),
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: m.topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{wanted}}},
	}
	if maxRecords == 1 {
		request.ShareAcquireMode = recordLimit
	}

	response := &kmsg.ShareFetchResponse{Version: version}
	if err := m.call(request, response); err != nil {
		return 0, err
	}
	err = kerr.ErrorForCode(response.ErrorCode)
	for _, topic := range response.Topics {
		answer := topic.Partitions[0]
		err = errors.Join(err, kerr.ErrorForCode(answer.ErrorCode), kerr.ErrorForCode(answer.AcknowledgeErrorCode))
		m.held = answer.AcquiredRecords
	}

	for _, held := range m.held {
		count += held.LastOffset - held.FirstOffset + 1
	}
	return count, err
}

// take fetches until the member holds one record.
func (m *member) take() error {
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		if count, err := m.fetch(1); count > 0 || err != nil {
			return err
		}
	}
	return errors.New("no record came")
}

// acknowledge accepts the records that the member holds.
func (m *member) acknowledge() error {
	var accepted kmsg.ShareAcknowledgeRequestTopicPartition
	for _, held := range m.held {
		batch := kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: held.FirstOffset, LastOffset: held.LastOffset, AcknowledgeTypes: accept}
		accepted.AcknowledgementBatches = append(accepted.AcknowledgementBatches, batch)
	}
	request := &kmsg.ShareAcknowledgeRequest{
		Version: version, GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.epoch,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: m.topicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{accepted}}},
	}

	response := &kmsg.ShareAcknowledgeResponse{Version: version}
	if err := m.call(request, response); err != nil {
		return err
	}
	if response.ErrorCode != 0 {
		return kerr.ErrorForCode(response.ErrorCode)
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

func (m *member) call(request kmsg.Request, response kmsg.Response) error {
	m.epoch++
	m.held = nil
	m.buffer = new(kmsg.RequestFormatter).AppendRequest(m.buffer[:0], request, m.epoch)
	if err := m.connection.SetDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	if _, err := m.connection.Write(m.buffer); err != nil {
		return err
	}

	var length int32
	if err := binary.Read(m.reader, binary.BigEndian, &length); err != nil {
		return err
	}
	m.buffer = slices.Grow(m.buffer[:0], int(length))[:length]
	if _, err := io.ReadFull(m.reader, m.buffer); err != nil {
		return err
	}
	return response.ReadFrom(m.buffer[responseHeaderBytes:])
}

func (m *member) close() {
	_ = m.connection.Close()
}
