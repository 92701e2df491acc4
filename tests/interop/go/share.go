package main

import (
	"context"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A share consumer on franz-go: share BOOTSTRAP GROUP TOPIC. share/worker.py says what it does and prints.
type shareWorker struct {
	client *kgo.Client
	lock   sync.Mutex
	// The first error of each partition since the last flush, or nil if its acknowledgements were confirmed.
	results map[int32]error
}

func runShareWorker(arguments []string) {
	worker := shareWorker{results: map[int32]error{}}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(arguments[0], ",")...),
		kgo.ShareGroup(arguments[1]),
		kgo.ConsumeTopics(arguments[2]),
		kgo.ShareAckCallback(worker.note),
		kgo.FetchMaxWait(500*time.Millisecond),
		kgo.MetadataMinAge(100*time.Millisecond),
	)
	if err != nil {
		panic(err)
	}
	defer client.Close()
	worker.client = client

	running, leave := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		leave()
	}()
	for running.Err() == nil {
		worker.work(client.PollFetches(running).Records())
	}
}

func (w *shareWorker) work(records []*kgo.Record) {
	renews := false
	for _, record := range records {
		if string(record.Value) == "renew" {
			say("got", record.Partition, record.Offset, "renew")
			record.Ack(kgo.AckRenew)
			renews = true
		}
	}
	if renews {
		w.flush()
	}

	for _, record := range records {
		verdict, status := verdictOn(record)
		say("got", record.Partition, record.Offset, verdict)
		record.Ack(status)
	}
	if len(records) > 0 {
		w.flush()
	}
}

func verdictOn(record *kgo.Record) (string, kgo.AckStatus) {
	value := string(record.Value)
	switch {
	case value == "reject":
		return "reject", kgo.AckReject
	case value == "fail", value == "retry" && record.DeliveryCount() == 1:
		return "release", kgo.AckRelease
	}
	return "accept", kgo.AckAccept
}

func (w *shareWorker) note(_ *kgo.Client, results kgo.ShareAckResults) {
	w.lock.Lock()
	defer w.lock.Unlock()
	for _, result := range results {
		if w.results[result.Partition] == nil {
			w.results[result.Partition] = result.Err
		}
	}
}

func (w *shareWorker) flush() {
	if err := w.client.FlushAcks(context.Background()); err != nil {
		panic(err)
	}

	w.lock.Lock()
	defer w.lock.Unlock()
	for partition, err := range w.results {
		if err == nil {
			say("confirmed", partition)
		} else {
			say("failed", partition, err)
		}
	}
	clear(w.results)
	say("committed")
}
