// The clients that press on the node's memory. The node may reject them or close their connections, so they report no errors.

package main

import (
	"context"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// All producers share this id, and so its quota.
	producerID       = "producer"
	backlogBytes     = 16 * mib
	bytesBeforeStall = 64 << 10
)

// Sends records without waiting for responses, as librdkafka does.
func flood(ctx context.Context, number int, ledger *ledger) {
	keepConnected(ctx, producerID, producerHost(number), func(c *connection) {
		go func() {
			for {
				serial := ledger.nextSerial()
				if c.write(produceRequest(serial), serial) != nil {
					return
				}
			}
		}()

		for {
			response := &kmsg.ProduceResponse{Version: produceVersion}
			serial, err := c.read(response)
			if err != nil {
				return
			}
			ledger.note(serial, response)
		}
	})
}

// Fetches the backlog, and stops reading in the middle of the response.
func stall(ctx context.Context, number int) {
	offsets := map[int32]int64{}
	for partition := range int32(partitionCount) {
		offsets[partition] = 0
	}

	keepConnected(ctx, fmt.Sprintf("consumer-%d", number), consumerHost(number), func(c *connection) {
		// The node may answer with little. Further requests then make up for it.
		for range 8 {
			if c.write(fetchRequest(offsets), 0) != nil {
				return
			}
		}

		if _, err := io.CopyN(io.Discard, c.socket, bytesBeforeStall); err == nil {
			<-ctx.Done()
		}
	})
}

func writeBacklog(ledger *ledger) error {
	ctx, disconnect := context.WithCancel(context.Background())
	defer disconnect()

	c, err := dial(ctx, "backlog", producerHost(0))
	if err != nil {
		return err
	}

	for range backlogBytes / len(value) {
		serial := ledger.nextSerial()
		response, err := c.call(produceRequest(serial), serial)
		if err != nil {
			return fmt.Errorf("failed to write the backlog: %w", err)
		}
		if !ledger.note(serial, response.(*kmsg.ProduceResponse)) {
			return fmt.Errorf("the node rejected the backlog: %+v", response)
		}
	}
	return nil
}
