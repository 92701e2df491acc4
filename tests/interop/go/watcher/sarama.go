package main

import (
	"context"
	"time"

	"github.com/IBM/sarama"
)

func (r reader) sarama() error {
	config := sarama.NewConfig()
	config.ClientID = r.name
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	if r.mode == "assigned" {
		return r.saramaPartitions(config)
	}

	group, err := sarama.NewConsumerGroup(r.bootstrap, r.name, config)
	if err != nil {
		return err
	}
	for {
		if err := group.Consume(context.Background(), r.topics, r); err != nil {
			r.sayError(err)
			time.Sleep(retryPause)
		}
	}
}

func (r reader) saramaPartitions(config *sarama.Config) error {
	consumer, err := sarama.NewConsumer(r.bootstrap, config)
	if err != nil {
		return err
	}
	for _, topic := range r.topics {
		for partition := range int32(partitions) {
			messages, err := consumer.ConsumePartition(topic, partition, sarama.OffsetOldest)
			if err != nil {
				return err
			}
			go func() {
				for message := range messages.Messages() {
					r.sayRecord(message.Topic, message.Partition, message.Offset, message.Value)
				}
			}()
		}
	}
	return nil
}

func (reader) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (reader) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (r reader) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		r.sayRecord(message.Topic, message.Partition, message.Offset, message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}
