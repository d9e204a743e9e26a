// Package signing signs and decrypts for programs. It authenticates them, checks their rights, finds a node with
// the key, and counts the operations.
package signing

import (
	"context"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/period"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// Signing answers the requests of programs.
type Signing struct {
	// Temporary returns a key that exists only in a session on this node, if it is that of the client. Set it before the first request.
	Temporary func(c model.Client, fingerprint string) (hsm.Key, bool)
	// Release is Temporary for a key that is about to be wrapped, which must never become permanent. Set it with Temporary.
	Release func(c model.Client, fingerprint string) (hsm.Key, bool)
	// OnNodes must be set before a client on the nodes is added.
	OnNodes OnNodes

	h     *acts.Host
	slots Slots
	certs Certificates
	peers Peers

	scheduler scheduler
	registry  clientRegistry
	periods   period.Timers
	counts    counts
	stored    countsFile
	records   recorder
	usage     usageLog
	names     keyIndex
	permits   permits
	caches    keyCaches

	newContact chan struct{} // wakes the loop that reports contacts
	reporting  chan struct{} // is full while contacts and copies are on their way to the cluster
}

// Slots are the slots of this node.
type Slots interface {
	Token(slot string) (*hsm.Token, error) // refused where the slot is not open
}

// Certificates provides the certificates of the keys on this node's tokens.
type Certificates interface {
	Status(ctx context.Context, slot, fingerprint string) (issuing.Status, error)
}

// Peers are the other nodes.
type Peers interface {
	Answers(node string) bool
	Post(ctx context.Context, node, path string, question, answer any) error
}

func New(h *acts.Host, slots Slots, certs Certificates, peers Peers) *Signing {
	return &Signing{h: h, slots: slots, certs: certs, peers: peers, periods: period.Timers{Store: h.Store},
		newContact: make(chan struct{}, 1), reporting: make(chan struct{}, 1),
		usage: usageLog{began: h.Now()}, records: recorder{added: make(chan struct{}, 1), writing: make(chan struct{}, 1)}}
}

// requestTimeout bounds a request's wait for its turn and for other nodes: most programs give up after 30 s.
const requestTimeout = 20 * time.Second

// An Error tells a program why it gets no signature.
type Error struct {
	Status  int           `json:"status"` // of HTTP
	Code    string        `json:"code"`
	Message string        `json:"message"`
	Retry   time.Duration `json:"retry,omitempty"` // when to try again
}

func (e *Error) Error() string { return e.Message }

func fail(status int, code, format string, args ...any) *Error {
	return &Error{Status: status, Code: code, Message: fmt.Sprintf(format, args...)}
}

// A Signature is the result of a signing request.
type Signature struct {
	// Signature is in ASN.1 with "ecdsa", and r followed by s with "ecdsa-raw". With "rsa-pss", the salt is as long as the digest.
	Signature []byte `json:"signature"`
	Key       string `json:"key"`  // the fingerprint of the key
	Node      string `json:"node"` // the node that has signed
}

// Sign signs what a program asks for, on this node or on another one that has the key in an open slot.
func (s *Signing) Sign(ctx context.Context, c Credential, r Request) (Signature, error) {
	a := s.handle(ctx, peerRequest{Credential: c, Request: r}, true)
	return a.Signature, a.err()
}

// A Plaintext is the result of a decryption.
type Plaintext struct {
	Plaintext []byte `json:"plaintext"`
	Key       string `json:"key"`  // the fingerprint of the key
	Node      string `json:"node"` // the node that has decrypted
}

// Decrypt decrypts for a program, on this node or on another one that has the key in an open slot.
func (s *Signing) Decrypt(ctx context.Context, c Credential, r DecryptRequest) (Plaintext, error) {
	a := s.handle(ctx, peerRequest{Credential: c, Decrypt: &r}, true)
	return a.Plaintext, a.err()
}

// A PublicKey is the public part of a key that a client may use.
type PublicKey struct {
	Key          string   `json:"key"` // the fingerprint of the key
	Label        string   `json:"label"`
	ID           string   `json:"id"` // CKA_ID, in hexadecimal
	Type         string   `json:"type"`
	Mechanisms   []string `json:"mechanisms"`   // the mechanisms with which it can sign
	PublicKey    string   `json:"public_key"`   // in PEM
	Certificates string   `json:"certificates"` // in PEM: its own first, then those of the issuers; empty if it has none
}

// Public returns the public key and the certificates of a key.
func (s *Signing) Public(ctx context.Context, c Credential, name string) (PublicKey, error) {
	a := s.handle(ctx, peerRequest{Credential: c, Request: Request{Key: name}, Public: true}, true)
	return a.Public, a.err()
}

// handle handles a request. Only the first node forwards it to others.
func (s *Signing) handle(ctx context.Context, q peerRequest, first bool) (a peerResponse) {
	client, err := s.admit(q.Credential)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		client.Record = client.Record || q.Record
		q.Record = client.Record
		a, err = s.serve(ctx, client, q, first)
	}
	if err != nil {
		a.Error = clientError(err)
		if first {
			s.failed(client.Name, a.Error.Code)
		}
	}
	return a
}

func (s *Signing) serve(ctx context.Context, client model.Client, q peerRequest, first bool) (a peerResponse, err error) {
	if err := requireRight(client, q.right()); err != nil {
		return a, err
	}

	var key model.Held
	switch {
	case q.Decrypt != nil:
		key, a.Plaintext, err = s.decryptRequest(ctx, client, *q.Decrypt)
	case q.Public:
		if key, err = s.resolveKey(client, "", q.Request.Key); err == nil {
			a.Public, err = s.publicHere(ctx, client, key)
		}
	default:
		key, a.Signature, err = s.signRequest(ctx, client, q.Request)
	}

	if why, elsewhere := err.(tryElsewhereError); elsewhere {
		reason := why.peerError()
		if !first {
			return a, reason // the node that asked lists the reasons of all
		}

		a, err = s.forward(ctx, client.Slot, key.Fingerprint, q, reason)
		if closed := s.checkStillOpen(&client); closed != nil { // the other node may not know that yet
			return peerResponse{}, closed
		}
		return a, err
	}
	return a, err
}

func (s *Signing) signRequest(ctx context.Context, c model.Client, r Request) (key model.Held, made Signature, err error) {
	o, err := r.toProtocol()
	if err != nil {
		return key, made, err
	}
	if key, err = s.resolveKey(c, r.Slot, r.Key); err != nil {
		return key, made, err
	}

	signature, err := s.signHere(ctx, c, target{Held: key}, o)
	if err == nil && r.Mechanism == ECDSA {
		signature, err = hsm.ECDSAASN1(signature)
	}
	if err != nil {
		return key, made, err
	}
	return key, Signature{signature, key.Fingerprint, s.h.Name()}, nil
}

func (s *Signing) decryptRequest(ctx context.Context, c model.Client, r DecryptRequest) (key model.Held, made Plaintext, err error) {
	o, err := r.toProtocol()
	if err != nil {
		return key, made, err
	}
	if key, err = s.resolveKey(c, r.Slot, r.Key); err != nil {
		return key, made, err
	}

	plain, err := s.decryptHere(ctx, c, target{Held: key}, o)
	if err != nil {
		return key, made, err
	}
	if plain == nil {
		plain = []byte{} // not null in JSON
	}
	return key, Plaintext{plain, key.Fingerprint, s.h.Name()}, nil
}
