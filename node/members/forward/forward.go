// Package forward carries a request to the console from the node where a user is logged in to another node, the target, and brings the
// answer back. It does the same for some calls of the API, and for the guided restore. An action on several nodes is a job: see Plan.
//
// The node of the login vouches for who is logged in, and for nothing else: the target checks the login and the permission against its
// own state. The node of the login in turn trusts nothing in the answer: see Confinement.
package forward

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/hpke"
	"encoding/json"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/replay"
)

// Path is the route between nodes. GET asks for the sealing key, and POST carries a request.
const Path = "/node/v1/forward"

// A Peer is one node's end of the route, in both directions.
type Peer struct {
	h    *acts.Host
	deps Deps
	seen replay.Seen // the requests that were received, so that none is accepted twice

	mu     sync.Mutex
	signed signedKey // kept, so that the HSM signs it only once

	jobsMu sync.Mutex
	jobs   []*Job // the latest, for their answers
}

// Deps holds the dependencies of a Peer.
type Deps struct {
	Client  func() *http.Client        // authenticates both nodes
	PeerOf  func(*http.Request) string // returns the node that has connected
	Seen    func(node string) acts.Seen
	Console *atomic.Pointer[http.Handler] // runs requests; see Received
	API     *atomic.Pointer[http.Handler] // runs those that have a Caller
	Refuses func() bool                   // the configuration forbids forwarded requests

	Announce func(context.Context) // lets other nodes know the unfinished jobs of this one

	Restore func(ctx context.Context, from string, m RestoreMessage) (json.RawMessage, error) // answers SendRestore

	Sealing     func() (hpke.PrivateKey, error)
	Signer      func() (crypto.Signer, error) // the identity key
	IdentityKey func(node string) (*ecdsa.PublicKey, error)
}

// New returns the end of the route on the node h.
func New(h *acts.Host, deps Deps) *Peer { return &Peer{h: h, deps: deps} }

// A Request is a browser's request without its body.
type Request struct {
	Method      string `json:"method"` // GET or POST
	URI         string `json:"uri"`    // path and query
	ContentType string `json:"content_type,omitempty"`
	Login       Login  `json:"login"`

	// Caller makes it a call of the API, in place of Login: by an API token, or by a user of the sender's socket.
	Caller *model.Actor `json:"caller,omitempty"`

	// Restore makes it a RestoreMessage, of which it is the plain part. Caller can then be any person.
	Restore json.RawMessage `json:"restore,omitempty"`

	Review Reviewing `json:"review,omitzero"`
}

// Reviewing says whether the user is shown the consequences of a form, the review, before it is carried out.
type Reviewing struct {
	Wanted bool     `json:"wanted,omitempty"`
	Nodes  []string `json:"nodes,omitempty"` // that the form selects; the sender then shows the review
	Seen   string   `json:"seen,omitempty"`  // see review.Gate

	Further bool `json:"further,omitempty"` // in place of Wanted, after an earlier node has acted; see review.Gate
}

// A Login is a session of an account.
type Login struct {
	Account string `json:"account"`
	Hash    string `json:"hash"`   // as in authn.Login
	Epoch   uint64 `json:"epoch"`  // likewise
	Origin  string `json:"origin"` // address and browser, for the audit log

	ProviderOnly bool `json:"provider_only,omitempty"` // see model.Actor
}

// A head is the first frame of a forwarded request. The encryption of the body covers the whole head, so a changed head makes the body
// unreadable.
type head struct {
	Cluster string `json:"cluster"`
	From    string `json:"from"`
	To      string `json:"to"`
	Index   uint64 `json:"index"` // of the sender's state
	replay.Stamp
	Request
}

// An Answer is the response of the target's console, unless that is a file.
type Answer struct {
	Status int    `json:"status"`
	Index  uint64 `json:"index"` // of the target's state afterwards

	Redirect string   `json:"redirect,omitempty"`
	Notes    []string `json:"notes,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	Page     *Page    `json:"page,omitempty"`
	Error    string   `json:"error,omitempty"` // in place of a page

	JSON json.RawMessage `json:"json,omitempty"` // the response of the API ("null" if it has no body), or data of a page

	Approval  string `json:"approval,omitempty"`   // ID of the request for which the action waits
	WrongCode bool   `json:"wrong_code,omitempty"` // a token has counted a failed attempt
	Uncertain bool   `json:"uncertain,omitempty"`  // in spite of the error, the action may have been carried out
	Unchanged string `json:"unchanged,omitempty"`  // set if the node has refused only because it is already in the requested state

	Review *review.Review `json:"review,omitempty"` // nothing was done, and the user can confirm this
}

// A Page is a page without its frame.
type Page struct {
	Name    string `json:"name"` // of its template
	Title   string `json:"title"`
	Nav     string `json:"nav,omitempty"`
	Guide   string `json:"guide,omitempty"`
	Crumbs  []Link `json:"crumbs,omitempty"`
	Script  string `json:"script,omitempty"`
	Live    bool   `json:"live,omitempty"`
	Refresh int    `json:"refresh,omitempty"`

	Form   string       `json:"form,omitempty"` // the one that Errors are about
	Errors []FieldError `json:"errors,omitempty"`

	// HTML.
	Lead    string `json:"lead,omitempty"`
	Actions string `json:"actions,omitempty"`
	Content string `json:"content"`
}

// A Link is a text with the page that it leads to.
type Link struct {
	Text string `json:"text"`
	Path string `json:"path"`
}

// A FieldError is an error in a form. Field is empty if the error concerns no single field.
type FieldError struct {
	Field string `json:"field,omitempty"`
	Text  string `json:"text"`
}

// Headers of a response.
const (
	kindHeader = "Keyferry-Forwarded"
	kindAnswer = "answer"
	kindFile   = "file"
	kindRefuse = "refusal" // the console has not seen the request
)

const (
	maxHead   = 128 << 10 // an address of 32 KiB, escaped
	maxAnswer = 16 << 20  // a page that lists 5,000 keys takes 3 MB
	maxText   = 16 << 10  // a refusal, or a signed key
)
