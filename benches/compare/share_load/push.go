package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// push is producer and endpoint at once, and measures the time from producing a record to its request.
func push(c *cluster) figures {
	begun := time.Now()
	arrivals := make(chan time.Duration, c.rate*int(c.duration.Seconds()+1))
	c.serve(func(body []byte) {
		now := time.Since(begun)
		var request struct {
			Records []struct {
				Value struct{ SentAfter time.Duration }
			}
		}
		check(json.Unmarshal(body, &request))
		for _, record := range request.Records {
			if record.Value.SentAfter > 0 {
				arrivals <- now - record.Value.SentAfter
			}
		}
	})

	producer := c.newClient(kgo.ProducerLinger(0))
	defer producer.Close()
	measured := 0
	c.atRate(func(isMeasured bool) {
		var sentAfter time.Duration
		if isMeasured {
			sentAfter = time.Since(begun)
			measured++
		}
		value := fmt.Appendf(nil, `{"SentAfter":%d,"text":"%*s"}`, sentAfter, c.size-40, "")
		producer.Produce(background, kgo.SliceRecord(value), func(_ *kgo.Record, err error) { check(err) })
	})

	// The last records may be pushed before they are acknowledged.
	check(producer.Flush(background))

	times := make([]time.Duration, measured)
	for number := range times {
		select {
		case times[number] = <-arrivals:
		case <-time.After(patience):
			fail("%d of %d records were pushed", number, measured)
		}
	}
	return quantiles(times)
}

// sink is an endpoint that accepts everything, until it has the given number of records.
func sink(c *cluster) figures {
	var count atomic.Int64
	c.serve(func(body []byte) { count.Add(int64(bytes.Count(body, []byte(`"offset":`)))) })

	begun := time.Now()
	lastCount, lastChange := int64(0), begun
	for ; count.Load() < int64(c.records); time.Sleep(10 * time.Millisecond) {
		if now := count.Load(); now > lastCount {
			lastCount, lastChange = now, time.Now()
		}
		if time.Since(lastChange) > c.duration {
			fail("%d of %d records were pushed, and then none for %v", lastCount, c.records, c.duration)
		}
	}
	return figures{"per_second": float64(c.records) / time.Since(begun).Seconds()}
}

func (c *cluster) serve(handle func(body []byte)) {
	listener := must(net.Listen("tcp", c.listen))
	go func() {
		check(http.Serve(listener, http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
			if body, err := io.ReadAll(request.Body); err == nil {
				handle(body)
			}
		})))
	}()
}
