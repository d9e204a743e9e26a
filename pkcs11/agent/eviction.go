// Idle connections of programs must not use up the limits on connections. So the oldest is ended shortly before a limit is reached.
// That is harmless: a call in flight is still answered, and the module reconnects.

package agent

import (
	"net"
	"slices"
	"sync"
)

// spareConnections is how far below a limit eviction begins. The margin is for evicted connections that still finish a call.
const spareConnections = 128

// A connEvictor tracks the open connections of each user.
type connEvictor struct {
	mu     sync.Mutex
	byUser map[uint32][]*net.UnixConn // the oldest first
}

// add counts a connection until remove is called. Near a limit, it ends the oldest one of the user who has the most.
func (c *connEvictor) add(user uint32, conn *net.UnixConn) (remove func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byUser == nil {
		c.byUser = map[uint32][]*net.UnixConn{}
	}
	c.byUser[user] = append(c.byUser[user], conn)

	all := 0
	most := user // the user with the most connections
	for u, conns := range c.byUser {
		all += len(conns)
		if len(conns) > len(c.byUser[most]) {
			most = u
		}
	}

	if conns := c.byUser[most]; all > maxConnections-spareConnections || len(conns) > maxPerUser-spareConnections {
		conns[0].CloseRead()
		c.byUser[most] = conns[1:]
	}

	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.byUser[user] = slices.DeleteFunc(c.byUser[user], func(x *net.UnixConn) bool { return x == conn })
		if len(c.byUser[user]) == 0 {
			delete(c.byUser, user)
		}
	}
}
