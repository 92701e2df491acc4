package main

import (
	"context"
	"time"

	"github.com/segmentio/kafka-go"
)

// How long the member collects records for one commit.
const commitEvery = 100 * time.Millisecond

// kafkaGo joins with a ConsumerGroup, because a Reader with a group id does not tell its partitions.
func (m member) kafkaGo(leaving <-chan struct{}) error {
	group, err := kafka.NewConsumerGroup(kafka.ConsumerGroupConfig{
		ID:                     m.group,
		Brokers:                m.bootstrap,
		Dialer:                 kafkaGoDialer(m.name),
		Topics:                 []string{m.topic},
		SessionTimeout:         session,
		HeartbeatInterval:      heartbeat,
		JoinGroupBackoff:       heartbeat,
		WatchPartitionChanges:  true,
		PartitionWatchInterval: time.Second,
	})
	if err != nil {
		return err
	}
	defer group.Close()

	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-leaving
		cancel()
	}()

	var held owned
	for ctx.Err() == nil {
		generation, err := group.Next(ctx)
		if err != nil {
			say("commit-failed", "the generation ended:", err)
			continue
		}
		for _, assignment := range generation.Assignments[m.topic] {
			generation.Start(func(ctx context.Context) {
				partitions := []int32{int32(assignment.ID)}
				held.change(partitions, nil)
				m.readPartition(ctx, generation, assignment)
				held.change(nil, partitions)
			})
		}
	}
	return nil
}

// readPartition processes and commits the records of a partition until the generation ends.
func (m member) readPartition(ctx context.Context, generation *kafka.Generation, assignment kafka.PartitionAssignment) {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers:   m.bootstrap,
		Dialer:    kafkaGoDialer(m.name),
		Topic:     m.topic,
		Partition: assignment.ID,
		MaxWait:   200 * time.Millisecond,
	})
	defer reader.Close()
	if err := reader.SetOffset(assignment.Offset); err != nil {
		panic(err)
	}

	for ctx.Err() == nil {
		next := readSome(ctx, reader)
		if next == 0 {
			continue
		}
		if err := generation.CommitOffsets(map[string]map[int]int64{m.topic: {assignment.ID: next}}); err != nil {
			say("commit-failed", err)
			continue
		}
		say("committed", assignment.ID, next)
	}
}

// readSome processes the records for one commit. It returns the offset after them, or 0 if there were none.
func readSome(ctx context.Context, reader *kafka.Reader) (next int64) {
	ctx, cancel := context.WithTimeout(ctx, commitEvery)
	defer cancel()
	for {
		message, err := reader.ReadMessage(ctx)
		if err != nil {
			return next
		}
		say("got", message.Partition, message.Offset, string(message.Value))
		next = message.Offset + 1
	}
}
