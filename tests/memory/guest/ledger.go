// The acknowledged records, which the node has to return afterwards.

package main

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type acknowledgement struct {
	serial    int32
	partition int32
	offset    int64
}

type ledger struct {
	lastSerial       atomic.Int32
	lock             sync.Mutex
	acknowledgements []acknowledgement
}

func (l *ledger) nextSerial() int32 {
	return l.lastSerial.Add(1)
}

// Returns whether the response acknowledges the record.
func (l *ledger) note(serial int32, response *kmsg.ProduceResponse) bool {
	result := response.Topics[0].Partitions[0]
	if result.ErrorCode != 0 {
		return false
	}

	l.lock.Lock()
	defer l.lock.Unlock()
	l.acknowledgements = append(l.acknowledgements, acknowledgement{serial, result.Partition, result.BaseOffset})
	return true
}

func (l *ledger) count() int {
	l.lock.Lock()
	defer l.lock.Unlock()
	return len(l.acknowledgements)
}

// Checks that each record is at the offset of its acknowledgement. Call it once the producers have ended.
func (l *ledger) readBack() error {
	ctx, disconnect := context.WithCancel(context.Background())
	defer disconnect()

	c, err := dial(ctx, "reader", consumerHost(0))
	if err != nil {
		return err
	}

	for _, acknowledgement := range l.acknowledgements {
		if err := acknowledgement.readBack(c); err != nil {
			return fmt.Errorf("failed to read offset %d of partition %d back: %w", acknowledgement.offset, acknowledgement.partition, err)
		}
	}
	return nil
}

func (a acknowledgement) readBack(c *connection) error {
	// A node returns at least one batch, whatever the limit is.
	request := fetchRequest(map[int32]int64{a.partition: a.offset})
	request.MaxBytes = 1

	response, err := c.call(request, 0)
	if err != nil {
		return err
	}
	result := response.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	if result.ErrorCode != 0 {
		return fmt.Errorf("Kafka's error code %d", result.ErrorCode)
	}

	offset, record, err := decodeBatch(result.RecordBatches)
	if err != nil {
		return err
	}
	if offset != a.offset || !bytes.Equal(record.Key, key(a.serial)) || !bytes.Equal(record.Value, value) {
		return fmt.Errorf("expected record %d, but got record %q from offset %d, or its value has changed", a.serial, record.Key, offset)
	}
	return nil
}
