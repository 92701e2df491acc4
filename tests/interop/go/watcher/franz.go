package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

func (r reader) franz() error {
	options := []kgo.Opt{kgo.SeedBrokers(r.bootstrap...), kgo.ClientID(r.name), kgo.ConsumeTopics(r.topics...)}
	if r.mode != "assigned" {
		options = append(options, kgo.ConsumerGroup(r.name))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}

	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, _ int32, err error) { r.sayError(err) })
		for _, record := range fetches.Records() {
			r.sayRecord(record.Topic, record.Partition, record.Offset, record.Value)
		}
	}
}
