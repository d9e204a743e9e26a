// Package authn authenticates callers. It keeps browser sessions and pending logins, checks API tokens, and limits guesses by address.
//
// Passwords and other factors are checked in package people. What a caller may do is decided in package cluster.
package authn
