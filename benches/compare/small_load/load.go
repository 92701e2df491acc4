// Decides when records are sent, and where. This is the same for all protocols.

package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	smallestValueBytes = 100
	largestValueBytes  = 2000
	// The limit of Kafka's idempotent producer.
	maxInFlight = 5
	// Queues fill and idle partitions wake up in this time, which is not measured.
	leadIn = time.Second
)

// The connection of one producer to one node.
type lane struct {
	// The partitions that the node leads.
	partitions []int32
	// Must copy the value, and must not wait for the broker.
	send     func(number int, partition int32, value []byte)
	inFlight int
	// The numbers of records that are due, but exceed maxInFlight.
	queue []int
}

type load struct {
	lanes []*lane

	// Guards the other fields, and the contents of the lanes.
	mutex  sync.Mutex
	ledger ledger
	random *rand.Rand
	value  [largestValueBytes]byte
	// Until then, each acknowledgement makes another record due.
	closedLoopEnd time.Duration
}

func newLoad() *load {
	source := rand.NewChaCha8([32]byte{})
	l := &load{random: rand.New(source)}
	must(source.Read(l.value[:]))
	return l
}

func (l *load) run(rate float64, duration time.Duration) map[string]float64 {
	begin := now() + leadIn
	end := begin + duration
	if rate == 0 {
		l.startClosedLoop(end)
	}

	l.offer(rate, begin-leadIn, begin)
	fmt.Println("begin")
	l.offer(rate, begin, end)
	fmt.Println("end")

	await(func() error {
		l.mutex.Lock()
		defer l.mutex.Unlock()
		return l.ledger.checkComplete()
	})

	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.ledger.finishRun(begin, end)
}

func (l *load) startClosedLoop(end time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()

	l.closedLoopEnd = end
	for _, lane := range l.lanes {
		l.enqueue(lane, now())
	}
}

// Makes records due at random moments, as independent services do. The moments depend neither on the broker nor on delays of this loop.
func (l *load) offer(rate float64, begin, end time.Duration) {
	span := float64(end - begin)
	// The share of the span that lies after the last record.
	rest := 1.0
	for left := math.Round(rate * (end - begin).Seconds()); left > 0; left-- {
		// This draws the earliest of `left` uniform moments.
		rest *= math.Pow(rand.Float64(), 1/left)
		due := end - time.Duration(rest*span)
		sleepUntil(due)

		l.mutex.Lock()
		l.enqueue(l.lanes[l.random.IntN(len(l.lanes))], due)
		l.mutex.Unlock()
	}
	sleepUntil(end)
}

func (l *load) acknowledged(lane *lane, number int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()

	moment := now()
	check(l.ledger.note(acknowledgement, number, moment))
	lane.inFlight--
	if moment < l.closedLoopEnd {
		l.enqueue(lane, moment)
	} else {
		l.sendQueued(lane)
	}
}

func (l *load) arrived(value []byte) {
	l.mutex.Lock()
	defer l.mutex.Unlock()

	check(l.ledger.note(arrival, int(binary.BigEndian.Uint64(value)), now()))
}

func (l *load) enqueue(lane *lane, due time.Duration) {
	lane.queue = append(lane.queue, l.ledger.add(due))
	l.sendQueued(lane)
}

func (l *load) sendQueued(lane *lane) {
	for len(lane.queue) > 0 && lane.inFlight < maxInFlight {
		number := lane.queue[0]
		lane.queue = lane.queue[1:]
		lane.inFlight++

		size := smallestValueBytes * math.Pow(largestValueBytes/smallestValueBytes, l.random.Float64())
		partition := lane.partitions[l.random.IntN(len(lane.partitions))]
		binary.BigEndian.PutUint64(l.value[:], uint64(number))
		lane.send(number, partition, l.value[:int(size)])
	}
}
