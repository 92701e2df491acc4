// A connection that carries Kafka's requests, in versions with tagged fields.

package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A correlation id, and an empty list of tagged fields.
const responseHeaderBytes = 5

const notLeaderOrFollower = 6

var formatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID("small_load"))

// One goroutine may write while another reads.
type connection struct {
	socket            net.Conn
	reader            *bufio.Reader
	request, response []byte
}

func dial(address string) *connection {
	socket := must(net.Dial("tcp", address))
	return &connection{socket: socket, reader: bufio.NewReader(socket)}
}

func (c *connection) write(request kmsg.Request, correlationID int) {
	c.request = formatter.AppendRequest(c.request[:0], request, int32(correlationID))
	must(c.socket.Write(c.request))
}

// Returns the correlation id. The records of the response are valid until the next call.
func (c *connection) read(response kmsg.Response) int {
	size := int(binary.BigEndian.Uint32(must(c.reader.Peek(4))))
	must(c.reader.Discard(4))
	c.response = slices.Grow(c.response[:0], size)[:size]
	must(io.ReadFull(c.reader, c.response))

	check(response.ReadFrom(c.response[responseHeaderBytes:]))
	return int(binary.BigEndian.Uint32(c.response))
}

func (c *connection) call(request kmsg.Request) kmsg.Response {
	response := request.ResponseKind()
	c.write(request, 0)
	c.read(response)
	return response
}

func kafkaError(key kmsg.Key, code int16) error {
	if code == 0 {
		return nil
	}
	if code == notLeaderOrFollower {
		return fmt.Errorf("%s failed: %w", key.Name(), errLeaderMoved)
	}
	return fmt.Errorf("%s failed with Kafka's error code %d", key.Name(), code)
}
