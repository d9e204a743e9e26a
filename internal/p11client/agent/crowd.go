package agent

import (
	"net"
	"slices"
	"sync"
)

// spareConnections is how far below a limit the oldest connection gives way. They are for those that still finish a call.
const spareConnections = 128

// A crowd keeps idle connections from using up the limits. Ending one is harmless: its call is answered, and the module reconnects.
type crowd struct {
	mu     sync.Mutex
	byUser map[uint32][]*net.UnixConn // the oldest first
}

// add counts a connection until remove is called. Near a limit, it ends the oldest one of the user who has the most.
func (c *crowd) add(user uint32, conn *net.UnixConn) (remove func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byUser == nil {
		c.byUser = map[uint32][]*net.UnixConn{}
	}
	c.byUser[user] = append(c.byUser[user], conn)
	all, most := 0, user
	for u, conns := range c.byUser {
		if all += len(conns); len(conns) > len(c.byUser[most]) {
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
		if c.byUser[user] = slices.DeleteFunc(c.byUser[user], func(x *net.UnixConn) bool { return x == conn }); len(c.byUser[user]) == 0 {
			delete(c.byUser, user)
		}
	}
}
