package main

import (
	"fmt"
	"testing"
	"time"
)

func expect(t *testing.T, actual any, expected string) {
	t.Helper()
	if fmt.Sprint(actual) != expected {
		t.Errorf("got %v, expected %s", actual, expected)
	}
}

func TestEachRecordMustArriveOnce(t *testing.T) {
	var l ledger
	number := l.add(1)
	check(l.note(acknowledgement, number, 2))
	expect(t, l.checkComplete(), "1 of 1 records have no arrival")

	check(l.note(arrival, number, 3))
	check(l.checkComplete())
	expect(t, l.note(arrival, number, 4), "second arrival of record 0")
	expect(t, l.note(arrival, 1, 4), "arrival of record 1, which was never sent")

	l.finishRun(0, 5)
	l.add(6)
	expect(t, l.note(arrival, number, 7), "second arrival of record 0")
}

func TestLateRecordsCountForLatencyButNotForTheRate(t *testing.T) {
	var l ledger
	for _, moment := range []time.Duration{time.Millisecond, 3 * time.Second} {
		number := l.add(0)
		check(l.note(acknowledgement, number, time.Millisecond))
		check(l.note(arrival, number, moment))
	}
	expect(t, l.finishRun(0, time.Second), "map[ack_ms_p50:1 ack_ms_p99:1 arrival_ms_p50:1 arrival_ms_p99:3000 records_per_second:1]")
}
