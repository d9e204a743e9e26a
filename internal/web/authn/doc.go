// Package authn finds out who is asking. It keeps the sessions of browsers and the logins that they have
// begun, checks API tokens, and limits guesses by address.
//
// Passwords and other factors are checked in package people. What a caller may do is decided in package cluster.
package authn
