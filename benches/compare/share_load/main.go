// Load for the queue benchmarks: share_load COMMAND [OPTIONS]. Each command prints its figures as one JSON object.
//
// The members send their requests raw and do not decode records, so that the broker is measured and not the client. Only
// `first-record` uses franz-go's share consumer.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// How long a broker may take for anything that is not measured.
const patience = 2 * time.Minute

type options struct {
	bootstrap, topic, pids, listen, victim    string
	records, size, batch, members, each, rate int
	duration, warmUp                          time.Duration
}

type figures map[string]float64

var commands = map[string]func(*cluster) figures{
	"fill":         fill,
	"drain":        drain,
	"acknowledge":  acknowledge,
	"first-record": firstRecord,
	"kill":         kill,
	"push":         push,
	"sink":         sink,
}

func main() {
	if len(os.Args) < 2 || commands[os.Args[1]] == nil {
		fail("name a command: fill, drain, acknowledge, first-record, kill, push or sink")
	}

	var given options
	flags := flag.NewFlagSet(os.Args[1], flag.ExitOnError)
	flags.StringVar(&given.bootstrap, "bootstrap", "", "addresses of the nodes")
	flags.StringVar(&given.topic, "topic", "", "a topic with one partition")
	flags.StringVar(&given.pids, "pids", "", "process ids of the nodes, in the order of their ids")
	flags.StringVar(&given.listen, "listen", "", "address of the endpoint")
	flags.StringVar(&given.victim, "victim", "leader", "the node to kill: leader or coordinator")
	flags.IntVar(&given.records, "records", 0, "records to write or to wait for")
	flags.IntVar(&given.size, "size", 1024, "bytes of a value")
	flags.IntVar(&given.batch, "batch", 1, "records of a batch")
	flags.IntVar(&given.members, "members", 1, "members of the group")
	flags.IntVar(&given.each, "each", 1, "records of a fetch")
	flags.IntVar(&given.rate, "rate", 500, "records per second")
	flags.DurationVar(&given.duration, "for", 0, "time to measure")
	flags.DurationVar(&given.warmUp, "warm-up", 0, "time before measuring")
	check(flags.Parse(os.Args[2:]))

	check(json.NewEncoder(os.Stdout).Encode(commands[os.Args[1]](connect(given))))
}

func (o options) processIDs() (ids []int) {
	for word := range strings.SplitSeq(o.pids, ",") {
		ids = append(ids, must(strconv.Atoi(word)))
	}
	return ids
}

// atRate calls a function at even intervals, and tells it whether the warm-up is over.
func (o options) atRate(step func(isMeasured bool)) {
	begun := time.Now()
	for due := time.Duration(0); due < o.warmUp+o.duration; due += time.Second / time.Duration(o.rate) {
		time.Sleep(due - time.Since(begun))
		step(due >= o.warmUp)
	}
}

func quantiles(times []time.Duration) figures {
	slices.Sort(times)
	return figures{"ms_p50": milliseconds(times[len(times)/2]), "ms_p99": milliseconds(times[len(times)*99/100])}
}

func milliseconds(duration time.Duration) float64 {
	return duration.Seconds() * 1000
}

// retry calls a function until it succeeds.
func retry(attempt func() error) {
	deadline := time.Now().Add(patience)
	for err := attempt(); err != nil; err = attempt() {
		if time.Now().After(deadline) {
			fail("gave up after %v: %v", patience, err)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fail("%v", err)
	}
}

func fail(format string, values ...any) {
	fmt.Fprintf(os.Stderr, "share_load: "+format+"\n", values...)
	os.Exit(1)
}
