// Readers on franz-go, sarama or kafka-go: watcher CLIENT BOOTSTRAP READER...
//
// python/watcher.py describes the arguments and the output. This is a program of its own, because it is also built with sarama 1.46.
package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

const (
	partitions = 2
	// How long an application waits before it repeats a call that has failed.
	retryPause = time.Second
)

type reader struct {
	bootstrap  []string
	name, mode string
	topics     []string
}

func main() {
	clients := map[string]func(reader) error{"franz-go": reader.franz, "sarama": reader.sarama, "kafka-go": reader.kafkaGo}
	read := clients[os.Args[1]]
	for _, argument := range os.Args[3:] {
		words := strings.Split(argument, ":")
		r := reader{strings.Split(os.Args[2], ","), words[0], words[1], words[2:]}
		go func() {
			if err := read(r); err != nil {
				r.sayError(err)
			}
		}()
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func (r reader) sayRecord(topic string, partition int32, offset int64, value []byte) {
	fmt.Println(r.name, "got", topic, partition, offset, string(value))
}

func (r reader) sayError(err error) {
	fmt.Println(r.name, "error", strings.ReplaceAll(err.Error(), "\n", " "))
}
