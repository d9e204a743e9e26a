// Package agent is the service on a PKCS#11 client's machine. It holds the client's credentials, keeps them current, and decides which
// local programs it serves.
package agent
