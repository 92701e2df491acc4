// A cgroup of version 2, and the peaks of its memory.

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// The path of its folder.
type cgroup string

type usage struct {
	// This includes the sockets.
	unreclaimableBytes int64
	socketBytes        int64
}

func createCgroup(name string, limitBytes int64) cgroup {
	group := cgroup(filepath.Join("/sys/fs/cgroup", name))
	check(os.Mkdir(string(group), 0o755))
	group.set("memory.max", limitBytes)
	return group
}

func (c cgroup) remove() {
	check(os.Remove(string(c)))
}

func (c cgroup) set(file string, value any) {
	check(os.WriteFile(filepath.Join(string(c), file), fmt.Append(nil, value), 0))
}

// Takes bytes per second, or "max".
func (c cgroup) limitWrites(rate any) {
	device := must(os.ReadFile("/sys/block/nvme0n1/dev"))
	c.set("io.max", fmt.Sprintf("%s wbps=%v", strings.TrimSpace(string(device)), rate))
}

func (c cgroup) usage() usage {
	stat := c.fields("memory.stat")
	kernelBytes := stat["kernel"] - stat["slab_reclaimable"]
	return usage{
		unreclaimableBytes: stat["anon"] + stat["sock"] + stat["shmem"] + kernelBytes,
		socketBytes:        stat["sock"],
	}
}

func (c cgroup) fields(file string) map[string]int64 {
	fields := map[string]int64{}
	text := must(os.ReadFile(filepath.Join(string(c), file)))
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		fields[words[0]] = must(strconv.ParseInt(words[1], 10, 64))
	}
	return fields
}

// Samples the usage until the returned function is called, which returns the peaks.
func (c cgroup) watch() func() usage {
	peaks := make(chan usage)

	go func() {
		var peak usage
		for {
			now := c.usage()
			peak.unreclaimableBytes = max(peak.unreclaimableBytes, now.unreclaimableBytes)
			peak.socketBytes = max(peak.socketBytes, now.socketBytes)

			select {
			case peaks <- peak:
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
	}()

	return func() usage { return <-peaks }
}
