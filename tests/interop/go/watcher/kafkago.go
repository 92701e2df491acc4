package main

import (
	"context"
	"time"

	"github.com/segmentio/kafka-go"
)

func (r reader) kafkaGo() error {
	dialer := *kafka.DefaultDialer
	dialer.ClientID = r.name
	if r.mode != "assigned" {
		go r.readMessages(kafka.ReaderConfig{Brokers: r.bootstrap, Dialer: &dialer, GroupID: r.name, GroupTopics: r.topics})
		return nil
	}

	for _, topic := range r.topics {
		for partition := range partitions {
			go r.readMessages(kafka.ReaderConfig{Brokers: r.bootstrap, Dialer: &dialer, Topic: topic, Partition: partition})
		}
	}
	return nil
}

func (r reader) readMessages(config kafka.ReaderConfig) {
	messages := kafka.NewReader(config)
	for {
		message, err := messages.FetchMessage(context.Background())
		if err != nil {
			r.sayError(err)
			time.Sleep(retryPause)
			continue
		}

		r.sayRecord(message.Topic, int32(message.Partition), message.Offset, message.Value)
		if config.GroupID == "" {
			continue
		}
		if err := messages.CommitMessages(context.Background(), message); err != nil {
			r.sayError(err)
		}
	}
}
