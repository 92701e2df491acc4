// Checks that each record is acknowledged once and arrives once, and computes the figures of a run.

package main

import (
	"fmt"
	"math"
	"slices"
	"time"
)

type event int

const (
	acknowledgement event = iota
	arrival
)

var eventNames = [...]string{acknowledgement: "ack", arrival: "arrival"}

type record struct {
	due time.Duration
	// When each event happened, or zero.
	moments [len(eventNames)]time.Duration
}

type ledger struct {
	// The number of the run's first record. All earlier records are complete.
	first   int
	records []record
	counts  [len(eventNames)]int
}

// Returns the number of the new record.
func (l *ledger) add(due time.Duration) int {
	l.records = append(l.records, record{due: due})
	return l.first + len(l.records) - 1
}

func (l *ledger) note(kind event, number int, moment time.Duration) error {
	index := number - l.first
	if index >= len(l.records) {
		return fmt.Errorf("%s of record %d, which was never sent", eventNames[kind], number)
	}
	if index < 0 || l.records[index].moments[kind] != 0 {
		return fmt.Errorf("second %s of record %d", eventNames[kind], number)
	}
	l.records[index].moments[kind] = moment
	l.counts[kind]++
	return nil
}

func (l *ledger) checkComplete() error {
	for kind, count := range l.counts {
		if count < len(l.records) {
			return fmt.Errorf("%d of %d records have no %s", len(l.records)-count, len(l.records), eventNames[kind])
		}
	}
	return nil
}

// The rate counts the records that became complete in the measured time. Latencies are of all that were due in it, however late they came.
func (l *ledger) finishRun(begin, end time.Duration) map[string]float64 {
	completed := 0
	var latencies [len(eventNames)][]time.Duration
	for _, record := range l.records {
		if last := slices.Max(record.moments[:]); begin <= last && last < end {
			completed++
		}
		if record.due >= begin {
			for kind, moment := range record.moments {
				latencies[kind] = append(latencies[kind], moment-record.due)
			}
		}
	}
	*l = ledger{first: l.first + len(l.records), records: l.records[:0]}

	figures := map[string]float64{"records_per_second": float64(completed) / (end - begin).Seconds()}
	for kind, name := range eventNames {
		// A closed loop has none if the broker stalled for the whole time.
		if len(latencies[kind]) > 0 {
			slices.Sort(latencies[kind])
			figures[name+"_ms_p50"] = quantileMs(latencies[kind], 0.5)
			figures[name+"_ms_p99"] = quantileMs(latencies[kind], 0.99)
		}
	}
	return figures
}

func quantileMs(sorted []time.Duration, quantile float64) float64 {
	rank := int(math.Ceil(float64(len(sorted)) * quantile))
	return float64(sorted[rank-1]) / float64(time.Millisecond)
}
