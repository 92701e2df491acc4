package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

// Writes transactions with sarama, or reads what was committed. transactions.py says which values.
func runSaramaTransactions(arguments []string) {
	sarama.Logger = log.New(os.Stderr, "", log.Lmicroseconds)
	client, topic, partitions := saramaClient{strings.Split(arguments[1], ",")}, arguments[2], int32(number(arguments[3]))
	var values any
	switch arguments[0] {
	case "write":
		values = client.writeTransactions(topic, partitions, arguments[4], number(arguments[5]))
	case "copy":
		values = client.copyRecords(topic, arguments[4], number(arguments[5]), arguments[6])
	default:
		values = client.readCommitted(topic, partitions, number(arguments[4]))
	}
	must(json.NewEncoder(os.Stdout).Encode(values))
}

func (s saramaClient) transactionalProducer(id string) sarama.SyncProducer {
	config := s.config()
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Transaction.ID = id
	// Retry for a minute, as the other clients do by default.
	config.Metadata.Retry.Max = 240
	config.Producer.Retry.Max = 600
	config.Producer.Transaction.Retry.Max = 600
	producer, err := sarama.NewSyncProducer(s.bootstrap, config)
	must(err)
	return producer
}

func (s saramaClient) readCommittedConfig() *sarama.Config {
	config := s.config()
	config.Consumer.Return.Errors = false
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Enable = false
	// The default of the other clients. sarama sends its heartbeats to a paused coordinator for as long as the pause lasts, and a long
	// pause takes about as long as its own default of 10 s.
	config.Consumer.Group.Session.Timeout = 45 * time.Second
	return config
}

func endTransaction(producer sarama.SyncProducer, commit bool) {
	if commit {
		must(producer.CommitTxn())
	} else {
		must(producer.AbortTxn())
	}
}

// Sends the messages. The error of SendMessages itself says only how many failed.
func sendAll(producer sarama.SyncProducer, messages []*sarama.ProducerMessage) {
	err := producer.SendMessages(messages)
	if failures, ok := err.(sarama.ProducerErrors); ok {
		err = failures[0]
	}
	must(err)
}

func (s saramaClient) writeTransactions(topic string, partitions int32, id string, count int) int {
	producer := s.transactionalProducer(id)
	defer producer.Close()
	for transaction := range count {
		must(producer.BeginTxn())
		var messages []*sarama.ProducerMessage
		for partition := range partitions {
			value := sarama.StringEncoder(fmt.Sprintf("%s %d %d", id, transaction, partition))
			messages = append(messages, &sarama.ProducerMessage{Topic: topic, Partition: partition, Value: value})
		}
		sendAll(producer, messages)
		endTransaction(producer, transaction%3 != 2)
	}
	return count
}

// Copies so many records to another topic, and commits the offsets in the same transactions. Every third one is aborted.
func (s saramaClient) copyRecords(topic string, id string, count int, to string) int {
	group, err := sarama.NewConsumerGroup(s.bootstrap, id, s.readCommittedConfig())
	must(err)
	defer group.Close()
	ctx, finish := context.WithCancel(context.Background())
	copier := &saramaCopier{producer: s.transactionalProducer(id), id: id, to: to, count: count, finish: finish}
	defer copier.producer.Close()
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{topic}, copier); err != nil {
			fmt.Fprintln(os.Stderr, "joining the group again:", err)
		}
	}
	return copier.copied
}

// The claims of a member run concurrently. The lock lets them share one producer.
type saramaCopier struct {
	lock                        sync.Mutex
	producer                    sarama.SyncProducer
	id, to                      string
	count, copied, transactions int
	finish                      func()
}

func (*saramaCopier) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*saramaCopier) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (c *saramaCopier) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for first := range claim.Messages() {
		if session.Context().Err() != nil {
			break
		}
		batch := []*sarama.ConsumerMessage{first}
		for range min(len(claim.Messages()), 39) {
			batch = append(batch, <-claim.Messages())
		}
		c.copyBatch(sarama.NewConsumerGroupMetadataFromSession(session, c.id, nil), batch)
	}
	return nil
}

func (c *saramaCopier) copyBatch(member *sarama.ConsumerGroupMetadata, batch []*sarama.ConsumerMessage) {
	c.lock.Lock()
	defer c.lock.Unlock()
	for commit := false; !commit; c.transactions++ {
		must(c.producer.BeginTxn())
		var copies []*sarama.ProducerMessage
		for _, one := range batch {
			value := sarama.StringEncoder(c.id + " copied " + string(one.Value))
			copies = append(copies, &sarama.ProducerMessage{Topic: c.to, Partition: one.Partition, Value: value})
		}
		sendAll(c.producer, copies)
		must(c.producer.AddMessageToTxnWithGroupMetadata(batch[len(batch)-1], member, nil))
		commit = c.transactions%3 != 1
		endTransaction(c.producer, commit)
	}
	if c.copied += len(batch); c.copied >= c.count {
		c.finish()
	}
}

func (s saramaClient) readCommitted(topic string, partitions int32, count int) []string {
	consumer, err := sarama.NewConsumer(s.bootstrap, s.readCommittedConfig())
	must(err)
	merged := make(chan string)
	for partition := range partitions {
		reader, err := consumer.ConsumePartition(topic, partition, sarama.OffsetOldest)
		must(err)
		go func() {
			for one := range reader.Messages() {
				merged <- string(one.Value)
			}
		}()
	}
	values := []string{}
	for len(values) < count {
		values = append(values, <-merged)
	}
	return values
}
