package link

import "time"

const (
	// maxHandshakes bounds concurrent TLS handshakes, so that an attacker's half-open connections cannot use up the file descriptors.
	maxHandshakes = 64

	// MaxJoins bounds connections without a client certificate. One node joins at a time; the rest are users who compare fingerprints.
	MaxJoins = 8

	// HandshakeTimeout is long enough for a slow link, and drops a client that sends nothing.
	HandshakeTimeout = 5 * time.Second

	// headerTimeout bounds reading the header of a request, and the whole request of a joining node.
	headerTimeout = 10 * time.Second

	// joinTimeout bounds the response to a joining node. It includes signing a certificate, which takes seconds on a slow HSM.
	joinTimeout = 2 * time.Minute

	// maxIdleConns bounds the idle connections to a node. It allows for the users who make changes on one node at the same
	// time; with fewer, most of their requests would need a handshake.
	maxIdleConns = 32

	// serverIdle limits how long a server keeps an idle connection; clientIdle is shorter, so
	// that a client does not send into a connection that the server is just closing.
	serverIdle = 2 * time.Minute
	clientIdle = 30 * time.Second

	// MaxJoinBody bounds the request of a joining node: two certificates and a few names.
	MaxJoinBody = 64 << 10

	// maxHeader bounds the header of a request between nodes, which has no cookies.
	maxHeader = 16 << 10

	// maxChain bounds the certificates a peer sends: leaf, identity, owner.
	maxChain = 3

	// maxVerifiedChains bounds the cache of verified certificate chains, which has several for each node.
	maxVerifiedChains = 1000

	// recheckInterval is half of how long a connection can outlive its certificate or its node's membership.
	recheckInterval = 30 * time.Second
)
