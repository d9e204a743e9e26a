package model

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"io"
	"strings"
	"time"
)

const (
	// Protocol is the version of the commands and of what they mean that this program speaks. It goes up
	// with every change that an older program would not follow: a new kind of command, a new field of one, a new permission, a
	// different effect or limit. The leader proposes nothing that a member's Protocol does not cover.
	//
	// So a cluster can be upgraded node by node: as long as one member speaks an older Protocol, all write only what that
	// one reads, also in snapshots. What is new begins with the last node.
	Protocol = 8

	// MinProtocol is that of the oldest program that can run in a cluster with this one, Keyferry 1.2.0. Earlier protocols exist only in
	// stored data: see package earlier.
	MinProtocol = 7
)

// Meta says who proposed a command, and when. The leader makes it: Time is the leader's clock and Node
// is the node that the forwarding TLS connection proved, so no other node can write history.
type Meta struct {
	Time  time.Time `json:"time"`
	Node  string    `json:"node"`
	Actor Actor     `json:"actor"`

	Request string `json:"request,omitempty"` // its id; see cluster.Request
	Loss    string `json:"loss,omitempty"`    // ID of the loss that the actor accepts; see loss.go
	Voter   string `json:"voter,omitempty"`   // a node whose vote is needed, so the command must not remove it; see cluster/members_remove.go

	Unscoped bool `json:"-"` // earlier.EntriesLackScope applied before the command, which may end that
}

// UnmarshalStrict decodes exactly one JSON value, without unknown fields.
func UnmarshalStrict(b []byte, v any) error {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return err
	}
	if _, err := dec.Token(); err != io.EOF {
		return Errorf(Invalid, "there is something after the end of the value")
	}
	return nil
}

// NewID makes an identifier from 128 random bits, in lower case letters and digits.
func NewID() string { return strings.ToLower(rand.Text()) }

// ValidateRequest checks the form of the IDs that come with a command: that of the request, and that of an accepted loss.
func ValidateRequest(id, loss string) error {
	return Check(CheckBlob("request id", id, maxRequestID), CheckLossID(loss))
}
