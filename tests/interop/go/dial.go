package main

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

// The default of franz-go.
const dialTimeout = 10 * time.Second

// franz-go retries an error that calls itself temporary.
type temporaryRefusal struct{}

func (temporaryRefusal) Error() string   { return "connection refused" }
func (temporaryRefusal) Temporary() bool { return true }

// Connects as franz-go does, but makes it retry a refused connection until the request's timeout.
//
// To find a coordinator, franz-go asks any node. It gives up if it picks a killed one twice in a row, and then cannot tell whether its
// transaction was committed.
func dialWithRetries(ctx context.Context, network string, address string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	connection, err := dialer.DialContext(ctx, network, address)
	var failure *net.OpError
	if errors.Is(err, syscall.ECONNREFUSED) && errors.As(err, &failure) {
		// It stays an error of dialling, because only that makes franz-go forget the old coordinator.
		failure.Err = temporaryRefusal{}
	}
	return connection, err
}
