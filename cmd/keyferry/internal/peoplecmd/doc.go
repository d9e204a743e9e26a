// Package peoplecmd has the commands for accounts and what they may do: "people", "api-tokens", "approvals", "policies",
// "keys access" and "slots access". The verbs of "people" that concern a person's login are in login.go.
package peoplecmd
