// The cases: what presses on the node's memory, and what must hold meanwhile.

package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	clientCount = 200
	// How long the load goes on once all clients have started.
	loadTime          = 10 * time.Second
	quota             = "produce=2MiB"
	slowDiskBytesRate = 2 * mib
)

type testCase struct {
	name       string
	limitBytes int64
	run        func(*node, *ledger) error
}

type pressure struct {
	hasQuota, hasSlowDisk, hasStalledConsumers bool
}

var cases = []testCase{
	{"quota", 256 * mib, pressure{hasQuota: true}.apply},
	{"consumers", 256 * mib, pressure{hasStalledConsumers: true}.apply},
	{"slow-disk", 256 * mib, pressure{hasSlowDisk: true}.apply},
	{"together", 256 * mib, pressure{hasQuota: true, hasSlowDisk: true, hasStalledConsumers: true}.apply},
	{"resize", 1024 * mib, resize},
}

// Runs the load, and then lifts the quota and the limit of the disk. An operator has to get in all the time.
func (p pressure) apply(node *node, ledger *ledger) error {
	if err := p.prepare(node, ledger); err != nil {
		return err
	}
	acknowledgedBefore := ledger.count()
	hasProducers := p.hasQuota || p.hasSlowDisk

	ctx, stopClients := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for number := range clientCount {
		if hasProducers {
			clients.Go(func() { flood(ctx, number, ledger) })
		}
		if p.hasStalledConsumers {
			clients.Go(func() { stall(ctx, number) })
		}
	}

	err := askForHealthDuring(node, loadTime)
	stopClients()
	clients.Wait()
	if err != nil {
		return err
	}

	if hasProducers && ledger.count() == acknowledgedBefore {
		return errors.New("the node acknowledged no record under load")
	}
	return p.lift(node)
}

func (p pressure) prepare(node *node, ledger *ledger) error {
	if p.hasStalledConsumers {
		if err := writeBacklog(ledger); err != nil {
			return err
		}
	}
	if p.hasQuota {
		if err := node.command("quota", "set", "client:"+producerID, quota); err != nil {
			return err
		}
	}
	if p.hasSlowDisk {
		node.group.limitWrites(slowDiskBytesRate)
	}
	return nil
}

func (p pressure) lift(node *node) error {
	node.group.limitWrites("max")
	if p.hasQuota {
		return node.command("quota", "delete", "client:"+producerID, "produce")
	}
	return nil
}

func askForHealthDuring(node *node, duration time.Duration) error {
	end := time.Now().Add(duration)
	for {
		isLast := time.Now().After(end)
		if err := node.askForHealth(); err != nil {
			return err
		}
		if isLast {
			return nil
		}
		time.Sleep(2 * time.Second)
	}
}

// Changes the limits of a running node, as Kubernetes does. A node that keeps the budgets of its first limit is killed.
func resize(node *node, ledger *ledger) error {
	load := pressure{hasQuota: true, hasStalledConsumers: true}

	if err := changeLimit(node, "memory.max", 256*mib); err != nil {
		return err
	}
	if err := load.apply(node, ledger); err != nil {
		return err
	}

	if err := changeLimit(node, "memory.max", 512*mib); err != nil {
		return err
	}
	if err := changeLimit(node, "memory.high", 384*mib); err != nil {
		return err
	}
	return eventually(node, func() error { return compareUsedBytes(node) })
}

func changeLimit(node *node, file string, limitBytes int64) error {
	node.group.set(file, limitBytes)

	return eventually(node, func() error {
		reportedBytes, err := node.gauge("highwater_memory_limit_bytes")
		if err == nil && reportedBytes != limitBytes {
			return fmt.Errorf("%s is %d, but the node reports a limit of %d", file, limitBytes, reportedBytes)
		}
		return err
	})
}

func compareUsedBytes(node *node) error {
	const toleranceBytes = 16 * mib

	reportedBytes, err := node.gauge("highwater_memory_used_bytes")
	if err != nil {
		return err
	}

	usedBytes := node.group.usage().unreclaimableBytes
	if reportedBytes < usedBytes-toleranceBytes || reportedBytes > usedBytes+toleranceBytes {
		return fmt.Errorf("the kernel counts %d MiB, but the node reports %d MiB", usedBytes/mib, reportedBytes/mib)
	}
	return nil
}
