// A connection that carries Kafka's requests, in versions without tagged fields.

package main

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Keeps the clients' own buffers from using up the guest's limit for all sockets, which would protect the node.
const clientBufferBytes = 256 << 10

// One goroutine may write while another reads.
type connection struct {
	socket    *net.TCPConn
	formatter *kmsg.RequestFormatter
	request   []byte
}

// Each client has an address of its own, since a node prefers 127.0.0.1. The script `init` sets the size of their packets.
func producerHost(number int) net.IP { return net.IPv4(127, 1, 0, byte(number+1)) }
func consumerHost(number int) net.IP { return net.IPv4(127, 2, 0, byte(number+1)) }

// The connection is closed when the context ends.
func dial(ctx context.Context, clientID string, host net.IP) (*connection, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: host}}
	socket, err := dialer.DialContext(ctx, "tcp", kafkaAddress)
	if err != nil {
		return nil, err
	}

	c := &connection{socket: socket.(*net.TCPConn), formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID))}
	check(c.socket.SetWriteBuffer(clientBufferBytes))
	check(c.socket.SetReadBuffer(clientBufferBytes))
	// A reset also drops what the node has not read yet.
	check(c.socket.SetLinger(0))
	context.AfterFunc(ctx, func() { c.socket.Close() })
	return c, nil
}

func (c *connection) write(request kmsg.Request, correlationID int32) error {
	c.request = c.formatter.AppendRequest(c.request[:0], request, correlationID)
	_, err := c.socket.Write(c.request)
	return err
}

// Returns the correlation id.
func (c *connection) read(response kmsg.Response) (int32, error) {
	var header struct{ Size, CorrelationID int32 }
	if err := binary.Read(c.socket, binary.BigEndian, &header); err != nil {
		return 0, err
	}

	body := make([]byte, header.Size-4)
	if _, err := io.ReadFull(c.socket, body); err != nil {
		return 0, err
	}
	return header.CorrelationID, response.ReadFrom(body)
}

func (c *connection) call(request kmsg.Request, correlationID int32) (kmsg.Response, error) {
	c.socket.SetDeadline(time.Now().Add(patience))
	if err := c.write(request, correlationID); err != nil {
		return nil, err
	}

	response := request.ResponseKind()
	_, err := c.read(response)
	return response, err
}

// Runs a client until the context ends. Like a real one, it connects again a second after it has lost its connection.
func keepConnected(ctx context.Context, clientID string, host net.IP, use func(*connection)) {
	for ctx.Err() == nil {
		if c, err := dial(ctx, clientID, host); err == nil {
			use(c)
			c.socket.Close()
		}

		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}
