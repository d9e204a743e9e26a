// Package p11client is the protocol between the agent of a PKCS#11 client and the nodes. DESIGN.md describes all parts of the client.
//
// Each request is complete in itself, so any node can answer it. Field numbers are part of the protocol: add new ones, and never
// reuse one.
package p11client

// Protocol is the name of the protocol in the TLS handshake (ALPN) on the console's port.
const Protocol = "keyferry-client/1"
