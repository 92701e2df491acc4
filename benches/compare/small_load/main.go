// Small records from many producers, with consumers at the tail: small_load kafka|nats TOPIC PARTITIONS PRODUCERS CONSUMERS
//
// Each line of the input is one run: `ADDRESSES RECORDS_PER_SECOND SECONDS`, where a rate of 0 asks for the highest. The program prints
// `begin` and `end` around the measured time, and then its figures as a line of JSON. The clients of a cluster stay connected between
// runs, as those of services do. An error ends the program, and so does a record that is lost or arrives twice.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"
)

// How long a broker may take for anything that is not measured.
const patience = time.Minute

// The exit status after errLeaderMoved. The caller may try again with a new process.
const leaderMovedStatus = 3

var errLeaderMoved = errors.New("a partition has a new leader")

type shape struct {
	topic                            string
	partitions, producers, consumers int
}

// Each function starts the consumers of a load, and adds its lanes.
var protocols = map[string]func(*load, shape, []string){"kafka": connectKafka, "nats": connectNats}

func main() {
	if len(os.Args) != 6 || protocols[os.Args[1]] == nil {
		fail("usage: small_load kafka|nats TOPIC PARTITIONS PRODUCERS CONSUMERS")
	}
	connect := protocols[os.Args[1]]
	given := shape{
		topic:      os.Args[2],
		partitions: must(strconv.Atoi(os.Args[3])),
		producers:  must(strconv.Atoi(os.Args[4])),
		consumers:  must(strconv.Atoi(os.Args[5])),
	}

	// The brokers need the cores. One thread wakes no other, and a large heap is seldom collected.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(800)

	loads := map[string]*load{}
	input := bufio.NewScanner(os.Stdin)
	for input.Scan() {
		var addresses string
		var rate, seconds float64
		must(fmt.Sscan(input.Text(), &addresses, &rate, &seconds))

		if loads[addresses] == nil {
			loads[addresses] = newLoad()
			connect(loads[addresses], given, strings.Split(addresses, ","))
		}
		runtime.GC()
		figures := loads[addresses].run(rate, time.Duration(seconds*float64(time.Second)))
		check(json.NewEncoder(os.Stdout).Encode(figures))
	}
}

// Repeats an attempt until it succeeds, or fails with its last error.
func await(attempt func() error) {
	deadline := time.Now().Add(patience)
	for err := attempt(); err != nil; err = attempt() {
		if time.Now().After(deadline) {
			fail("after %v: %v", patience, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if errors.Is(err, errLeaderMoved) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(leaderMovedStatus)
	}
	if err != nil {
		fail("%v", err)
	}
}

func fail(format string, values ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", values...)
	os.Exit(1)
}
