// Runs inside the virtual machine of tests/memory/cgroup-v2, outside the node's cgroup. It takes the names of cases, runs all by default, and
// prints a line for each.
package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

const mib = 1 << 20

// How long a node may take for anything, by the guest's clock.
const patience = 30 * time.Second

func main() {
	names := os.Args[1:]
	passed := 0
	failed := 0

	for _, name := range names {
		if !slices.ContainsFunc(cases, func(c testCase) bool { return c.name == name }) {
			fmt.Printf("there is no case %q\n", name)
			os.Exit(2)
		}
	}

	for _, c := range cases {
		if len(names) > 0 && !slices.Contains(names, c.name) {
			continue
		}
		if runCase(c) {
			passed++
		} else {
			failed++
		}
	}
	fmt.Printf("%d passed, %d failed\n", passed, failed)
}

// Runs a case on a new node, prints its line, and returns whether it has passed.
func runCase(c testCase) bool {
	begun := time.Now()
	group := createCgroup(c.name, c.limitBytes)
	node := startNode(c.name, group)
	stopWatching := group.watch()
	ledger := &ledger{}

	err := createTopic(node)
	if err == nil {
		err = c.run(node, ledger)
	}
	if err == nil {
		err = eventually(node, ledger.readBack)
	}

	// Any other error is only a consequence.
	if group.fields("memory.events")["oom_kill"] > 0 {
		err = errors.New("the kernel killed the node")
	}
	peak := stopWatching()
	node.remove()
	group.remove()

	verdict := "passed"
	if err != nil {
		verdict = "FAILED"
	}
	fmt.Printf("%s  %-9s  peak %3d MiB unreclaimable, %3d MiB sock  %4d records acknowledged  %2.0f s of the guest\n",
		verdict, c.name, peak.unreclaimableBytes/mib, peak.socketBytes/mib, ledger.count(), time.Since(begun).Seconds())
	if err != nil {
		fmt.Printf("        %s\n", strings.TrimSpace(err.Error()))
	}
	return err == nil
}

// Repeats a step until it succeeds. Returns its last error if the node has ended, or has taken too long.
func eventually(node *node, step func() error) error {
	deadline := time.Now().Add(patience)
	for {
		err := step()
		if err == nil || node.hasEnded() || time.Now().After(deadline) {
			return err
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// For errors of the guest itself, which say nothing about the node.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
