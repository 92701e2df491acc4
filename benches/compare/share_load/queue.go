package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	batchOverheadBytes  = 100
	recordOverheadBytes = 10
	// So many groups are measured for their first record.
	newGroups = 3
)

// fill writes the records, in batches of about the given size.
func fill(c *cluster) figures {
	batchBytes := batchOverheadBytes + c.batch*(c.size+recordOverheadBytes)
	producer := c.newClient(kgo.ProducerBatchMaxBytes(int32(batchBytes)), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(64))
	defer producer.Close()
	value := fmt.Appendf(nil, "%*s", c.size, "job")

	// The first record waits until the leader is ready. Requests that are repeated later could write records twice.
	check(producer.ProduceSync(background, kgo.SliceRecord(value)).FirstErr())
	for range c.records - 1 {
		producer.Produce(background, kgo.SliceRecord(value), func(_ *kgo.Record, err error) { check(err) })
	}
	check(producer.Flush(background))
	return figures{}
}

// drain lets one new group after another work off all records, until the time is over.
func drain(c *cluster) figures {
	for begun := time.Now(); time.Since(begun) < c.warmUp; {
		c.drainOnce(c.warmUp - time.Since(begun))
	}

	bytesBefore := c.logBytes()
	var records, seconds, processor float64
	for records == 0 || seconds < c.duration.Seconds() {
		limit := c.duration
		if limit == 0 {
			limit = 24 * time.Hour
		}
		count, took, used := c.drainOnce(limit)
		records, seconds, processor = records+float64(count), seconds+took.Seconds(), processor+used
	}
	return figures{"per_second": records / seconds, "cpu_us": processor / records * 1e6, "log_bytes_added": float64(c.logBytes() - bytesBefore)}
}

// drainOnce returns the records that a new group got, and the time and the nodes' processor seconds for them.
func (c *cluster) drainOnce(limit time.Duration) (int64, time.Duration, float64) {
	group, at := c.newGroup(assignAtOnce), c.partition()
	members := make([]*member, c.members)
	for number := range members {
		members[number] = must(dial(group, fmt.Sprint("member-", number), at))
		defer members[number].close()
		c.join(group, members[number].id)
	}
	// The first record is not measured: the leader loads the queue for it.
	check(members[0].take())

	var count atomic.Int64
	var finished sync.Once
	var running sync.WaitGroup
	var took time.Duration
	var used float64
	begun, before := time.Now(), c.processorSeconds()
	for _, worker := range members {
		running.Go(func() {
			for count.Load() < int64(c.records-1) && time.Since(begun) < limit {
				count.Add(must(worker.fetch(c.each)))
			}
			finished.Do(func() { took, used = time.Since(begun), c.processorSeconds()-before })
			if len(worker.held) > 0 {
				check(worker.acknowledge())
			}
		})
	}
	running.Wait()
	return count.Load(), took, used
}

// acknowledge measures ShareAcknowledge for one record at a time.
func acknowledge(c *cluster) figures {
	worker := c.memberApart()
	defer worker.close()

	var times []time.Duration
	check(worker.take())
	c.atRate(func(isMeasured bool) {
		begun := time.Now()
		check(worker.acknowledge())
		if isMeasured {
			times = append(times, time.Since(begun))
		}
		check(worker.take())
	})
	return quantiles(times)
}

// memberApart returns the member of a new group. On several nodes, its coordinator is not the partition's leader.
func (c *cluster) memberApart() *member {
	at := c.partition()
	group := c.newGroup(assignAtOnce)
	for len(c.processIDs()) > 1 && c.coordinator(group, at.topicID) == at.leader {
		group = c.newGroup(assignAtOnce)
	}
	c.join(group, "member")
	return must(dial(group, "member", at))
}

// firstRecord measures the time from creating a share consumer with a new group to its first record.
func firstRecord(c *cluster) figures {
	var times []time.Duration
	for range newGroups {
		group := c.newGroup()
		begun := time.Now()
		consumer := c.newClient(kgo.ShareGroup(group), kgo.ConsumeTopics(c.topic), kgo.FetchMaxWait(maxWaitMs*time.Millisecond))
		waiting, cancel := context.WithTimeout(background, patience)
		for consumer.PollFetches(waiting).NumRecords() == 0 {
			check(waiting.Err())
		}
		times = append(times, time.Since(begun))
		cancel()
		consumer.Close()
	}
	return quantiles(times)
}

// kill measures the time from killing a node to the next confirmed acknowledgement. After each error, the member asks a
// surviving node for the leader, and opens a new session.
func kill(c *cluster) figures {
	worker := c.memberApart()
	check(worker.take())
	check(worker.acknowledge())

	at := c.partition()
	victim, survivor := at.leader, c.coordinator(worker.group, at.topicID)
	if c.victim == "coordinator" {
		victim, survivor = survivor, victim
	}
	check(worker.take())
	begun := time.Now()
	pid := c.processIDs()[victim-1]
	check(syscall.Kill(pid, syscall.SIGKILL))
	// A process needs a moment to end. An acknowledgement that it still confirms would prove nothing.
	time.Sleep(20 * time.Millisecond)

	if worker.acknowledge() != nil {
		worker.close()
		retry(func() error { return c.acknowledgeAnew(worker.group, survivor) })
	}
	return figures{"ms": milliseconds(time.Since(begun))}
}

func (c *cluster) acknowledgeAnew(group string, survivor int32) error {
	at, err := c.locate(c.client.Broker(int(survivor)))
	if err != nil {
		return err
	}
	worker, err := dial(group, fmt.Sprint("member-", time.Now().UnixNano()), at)
	if err != nil {
		return err
	}
	defer worker.close()

	if err := worker.take(); err != nil {
		return err
	}
	return worker.acknowledge()
}
