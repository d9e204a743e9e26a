// Package whereabouts follows keys and certificates that leave a token, with or without an order, and those that come back. Only
// package fsm may change a state, so only that can import it.
package whereabouts
