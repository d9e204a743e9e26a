package model

import "time"

// Info is what a cluster is.
type Info struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Created time.Time `json:"created,omitzero"`
	Owner   []byte    `json:"owner"` // the owner certificate (POC), DER: root of all identities

	Generation string `json:"generation,omitempty"` // see ForceRule

	Next   []byte   `json:"next,omitempty"`   // the owner that replaces it, DER: a root, too, while the nodes change over
	Former [][]byte `json:"former,omitempty"` // owners before, oldest first: only what was signed then is held to them

	Retired []string `json:"retired,omitempty"` // KeyHash of the identity keys that Nodes no longer lists, oldest first
}
