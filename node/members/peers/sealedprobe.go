// This file lets a sealed node show that it runs. It cannot connect to other nodes, since its TLS key is sealed too, and a
// restore must not consider it lost.
//
// The exchange is one line in each direction, in the clear. The node answers only a caller that names its cluster. An answer proves
// nothing, and can only make a restore refuse.

package peers

import (
	"context"
	"errors"
	"io"
	"net"
	"time"
)

const (
	answer  = "sealed\n"
	timeout = 2 * time.Second
)

func question(cluster string) string { return "keyferry sealed? " + cluster + "\n" }

// AnswerSealed responds to probes for the cluster with this ID, until ln is closed.
func AnswerSealed(ln net.Listener, cluster string) {
	for {
		c, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of file descriptors, for example
			time.Sleep(timeout)
			continue
		}

		go func() {
			defer c.Close()
			c.SetDeadline(time.Now().Add(timeout))
			if reads(c, question(cluster)) {
				io.WriteString(c, answer)
			}
		}()
	}
}

// SealedAt reports whether a sealed node of the cluster with this ID answers at an address.
func SealedAt(ctx context.Context, address, cluster string) bool {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	_, err = io.WriteString(c, question(cluster))
	return err == nil && reads(c, answer)
}

// reads reports whether the next bytes are want.
func reads(r io.Reader, want string) bool {
	got := make([]byte, len(want))
	_, err := io.ReadFull(r, got)
	return err == nil && string(got) == want
}
