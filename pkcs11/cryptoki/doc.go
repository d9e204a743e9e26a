// Package cryptoki answers the PKCS#11 module in pkcs11/: it makes a p11client.Slot look like a token.
//
// It keeps no state of programs. Logins, operations and session objects are records that the module stores and sends with each
// call, so they survive a restart of the agent. A program can forge them, and gains nothing: nodes check each use of a key.
// pkcs11/DESIGN.md describes the protocol.
package cryptoki
