// A node in a cgroup, and what an operator on its host can ask it.

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const (
	program      = "/bin/highwater"
	kafkaAddress = "127.0.0.1:9092"
	httpAddress  = "127.0.0.1:8080"
	// The host writes this serial port to a file.
	logDevice = "/dev/ttyS1"
)

type node struct {
	group     cgroup
	directory string
	process   *os.Process
	ended     chan struct{}
}

func startNode(name string, group cgroup) *node {
	directory := filepath.Join("/data", name)
	groupFolder := must(os.Open(string(group)))
	defer groupFolder.Close()

	// A serial port is slow, and must not hold the node back.
	log := must(os.Create(directory + ".log"))
	defer log.Close()

	command := exec.Command(program, "serve", "--dir", directory, "--kafka", kafkaAddress, "--http", httpAddress)
	command.Stdout = log
	command.Stderr = log
	command.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(groupFolder.Fd())}
	check(command.Start())

	ended := make(chan struct{})
	go func() {
		command.Wait()
		close(ended)
	}()
	return &node{group: group, directory: directory, process: command.Process, ended: ended}
}

func (n *node) hasEnded() bool {
	select {
	case <-n.ended:
		return true
	default:
		return false
	}
}

// Kills the node, hands its log to the host, and deletes its data.
func (n *node) remove() {
	n.group.limitWrites("max")
	n.process.Kill()
	<-n.ended

	log := must(os.ReadFile(n.directory + ".log"))
	check(os.WriteFile(logDevice, fmt.Appendf(nil, "== %s\n%s", filepath.Base(n.directory), log), 0))
	check(os.RemoveAll(n.directory))
}

func (n *node) command(arguments ...string) error {
	_, err := runCommandLine(arguments...)
	return err
}

// A report of problems is an answer, too. Only its advice tells it from the report that no node has answered.
func (n *node) askForHealth() error {
	output, err := runCommandLine("cluster", "health", "--json")
	if bytes.Contains(output, []byte(`"is_healthy"`)) && !bytes.Contains(output, []byte("See `highwater doctor`")) {
		return nil
	}
	return fmt.Errorf("health gave no answer: %w", err)
}

// The command line connects from 127.0.0.1.
func runCommandLine(arguments ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()

	output, err := exec.CommandContext(ctx, program, append(arguments, "-b", kafkaAddress)...).CombinedOutput()
	if err != nil {
		return output, fmt.Errorf("`highwater %s` failed: %w: %s", strings.Join(arguments, " "), err, output)
	}
	return output, nil
}

func (n *node) gauge(name string) (int64, error) {
	client := http.Client{Timeout: patience}
	response, err := client.Get("http://" + httpAddress + "/metrics")
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()

	page, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}

	for line := range strings.Lines(string(page)) {
		if text, isGauge := strings.CutPrefix(line, name+" "); isGauge {
			value, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
			return int64(value), err
		}
	}
	return 0, fmt.Errorf("/metrics has no %s", name)
}
