package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Writes transactions with franz-go, or reads what was committed. transactions.py says which values.
func runTransactions(arguments []string) {
	bootstrap, topic, partitions := kgo.SeedBrokers(strings.Split(arguments[1], ",")...), arguments[2], number(arguments[3])
	ctx := context.Background()
	var values any
	switch arguments[0] {
	case "write":
		values = writeTransactions(ctx, bootstrap, topic, partitions, arguments[4], number(arguments[5]))
	case "copy":
		values = copyRecords(ctx, bootstrap, topic, arguments[4], number(arguments[5]), arguments[6])
	default:
		values = readCommitted(ctx, bootstrap, topic, partitions, number(arguments[4]))
	}
	must(json.NewEncoder(os.Stdout).Encode(values))
}

func writeTransactions(ctx context.Context, bootstrap kgo.Opt, topic string, partitions int, id string, count int) int {
	client, err := kgo.NewClient(bootstrap, kgo.Dialer(dialWithRetries), kgo.TransactionalID(id),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(err)
	defer client.Close()
	for transaction := range count {
		must(client.BeginTransaction())
		for partition := range partitions {
			value := fmt.Sprintf("%s %d %d", id, transaction, partition)
			record := &kgo.Record{Topic: topic, Partition: int32(partition), Value: []byte(value)}
			client.Produce(ctx, record, func(_ *kgo.Record, err error) { must(err) })
		}
		must(client.Flush(ctx))
		must(client.EndTransaction(ctx, kgo.TransactionEndTry(transaction%3 != 2)))
	}
	return count
}

// Copies so many records to another topic, and commits the offsets in the same transactions. Every third one is aborted.
func copyRecords(ctx context.Context, bootstrap kgo.Opt, topic string, id string, count int, to string) int {
	session, err := kgo.NewGroupTransactSession(bootstrap, kgo.Dialer(dialWithRetries), kgo.TransactionalID(id), kgo.ConsumerGroup(id),
		kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RequireStableFetchOffsets(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxPartitionBytes(2000))
	must(err)
	defer session.Close()
	copied := 0
	for transaction := 0; copied < count; transaction++ {
		fetches := session.PollFetches(ctx)
		for _, failed := range fetches.Errors() {
			if !isNetworkError(failed.Err) {
				must(fmt.Errorf("after %d of %d records: %w", copied, count, failed.Err))
			}
		}
		must(session.Begin())
		fetches.EachRecord(func(r *kgo.Record) {
			copy := &kgo.Record{Topic: to, Value: []byte(id + " copied " + string(r.Value))}
			session.Produce(ctx, copy, func(_ *kgo.Record, err error) {
				if !errors.Is(err, kgo.ErrAborting) {
					must(err)
				}
			})
		})
		committed, err := session.End(ctx, kgo.TransactionEndTry(transaction%3 != 1))
		// With this error, the session has aborted the transaction and gone back to the committed offsets.
		if err != nil && strings.HasPrefix(err.Error(), "unable to commit transaction offsets") && isNetworkError(err) {
			continue
		}
		must(err)
		if committed {
			copied += fetches.NumRecords()
		}
	}
	return copied
}

func readCommitted(ctx context.Context, bootstrap kgo.Opt, topic string, partitions int, count int) []string {
	places := map[int32]kgo.Offset{}
	for partition := range partitions {
		places[int32(partition)] = kgo.NewOffset().AtStart()
	}
	client, err := kgo.NewClient(append(reading(topic, places), bootstrap, kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	must(err)
	defer client.Close()
	values := []string{}
	for len(values) < count {
		fetches := client.PollFetches(ctx)
		for _, failed := range fetches.Errors() {
			must(fmt.Errorf("after %d of %d records: %w", len(values), count, failed.Err))
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values
}

func isNetworkError(err error) bool {
	var network net.Error
	return errors.As(err, &network)
}

func number(text string) int {
	parsed, err := strconv.Atoi(text)
	must(err)
	return parsed
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
