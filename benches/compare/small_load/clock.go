// A clock with exact sleeps. Go's own timers are up to a millisecond late, which would count as the broker's latency.

package main

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

var (
	started         = time.Now()
	timerDescriptor = must(unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK))
	timer           = os.NewFile(uintptr(timerDescriptor), "timer")
)

func now() time.Duration {
	return time.Since(started)
}

// Only one goroutine may call this.
func sleepUntil(moment time.Duration) {
	remaining := moment - now()
	if remaining <= 0 {
		return
	}
	setting := unix.ItimerSpec{Value: unix.NsecToTimespec(remaining.Nanoseconds())}
	check(unix.TimerfdSettime(timerDescriptor, 0, &setting, nil))

	var expirations [8]byte
	must(timer.Read(expirations[:]))
}
