package link

import "time"

const (
	// maxHandshakes bounds TLS handshakes under way. A handshake takes milliseconds; half-open
	// connections of a stranger must not use up the daemon's file descriptors.
	maxHandshakes = 64

	// MaxJoins bounds connections without client certificate. One node joins at a time; the rest are
	// people who compare fingerprints.
	MaxJoins = 8

	// HandshakeTimeout is long for a slow link and short for a stranger who sends nothing.
	HandshakeTimeout = 5 * time.Second

	// headerTimeout bounds reading the head of a request, and all of one from a joining node.
	headerTimeout = 10 * time.Second

	// joinTimeout bounds the answer to a joining node. It has an HSM sign a certificate, which a slow
	// HSM does in seconds.
	joinTimeout = 2 * time.Minute

	// maxIdleConns bounds the connections for requests to a node that are kept: as many people as change something at once
	// on one node. With few, most of their requests would begin with a handshake.
	maxIdleConns = 32

	// serverIdle is how long a server keeps a connection that nobody uses; clientIdle is shorter, so
	// that a client does not send into a connection that the server is just closing.
	serverIdle = 2 * time.Minute
	clientIdle = 30 * time.Second

	// MaxJoinBody bounds the request of a joining node: two certificates and a few names.
	MaxJoinBody = 64 << 10

	// maxHeader bounds the head of a request between nodes: there are no cookies here.
	maxHeader = 16 << 10

	// maxChain bounds the certificates a peer sends: leaf, identity, owner.
	maxChain = 3

	// maxProved bounds the certificate chains that are remembered as proved: several for each node.
	maxProved = 1000

	// recheckInterval is half of how long a connection can outlive its certificate or its node's membership.
	recheckInterval = 30 * time.Second
)
