package webconf

import "time"

// Limits of the listener, which hold before a handler runs.
const (
	// maxConnections bounds those of browsers that are open at once: five for each of 200 accounts. With TLS and HTTP/2
	// each takes some 60 kB, and a file descriptor that Raft and the HSM workers need as well.
	maxConnections = 1000

	// maxRequests bounds the requests of one browser that are under way: its windows that keep themselves up to date, and a
	// page with what belongs to it.
	maxRequests = 32

	// headTime is for the handshake and the head of a request, quietTime for a connection that nobody uses, and stuckTime
	// for one that takes no byte of an answer.
	headTime  = 10 * time.Second
	quietTime = 2 * time.Minute
	stuckTime = 30 * time.Second

	// maxHead bounds the head of a request: an address with a filter, and the cookies of a host with several nodes.
	maxHead = 32 << 10
)
