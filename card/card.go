// Package card defines the requests to smart cards for backups and slots, and their answers. Both are texts that users copy: the console
// shows a request, "keyferry card answer" reads it where the card is, and the answer goes back to the console. The PIN never does.
package card

import (
	"bytes"
	"cmp"
	"crypto/ecdh"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/pki/pemtext"
)

// Kinds of requests.
const (
	Register = "register" // to show that its key can agree on secrets, so that it can protect backups or slots
	Open     = "open"     // to give its share of a backup key
	Give     = "give"     // to give a custodian's shares of slot codes
)

// A Request asks a card for an operation. Its holder sees all of it, and the answer is valid for nothing else.
type Request struct {
	Do      string    `json:"do"`
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"` // that asks
	By      string    `json:"by"`   // the requester
	Until   time.Time `json:"until"`

	Holder string   `json:"holder,omitempty"` // Register: the future holder of the card
	Points [][]byte `json:"points,omitempty"` // Register, Give: one for each curve that a card may have

	Beside []string `json:"beside,omitempty"` // Register: the check values of the cards for backups that Holder has already

	Custodian string   `json:"custodian,omitempty"` // Register, Give: the account whose card it is to be, or is
	Cards     [][]byte `json:"cards,omitempty"`     // Register, Give: only these may answer. Register has one if that card changes hands.

	Wanted   []Wanted `json:"wanted,omitempty"`   // Give
	Receiver []byte   `json:"receiver,omitempty"` // Give: the point for which the answer is encrypted
	Nodes    []string `json:"nodes,omitempty"`    // Give: that get the shares; empty: all that need them
	Spare    []byte   `json:"spare,omitempty"`    // Give: the card that gets copies of the shares instead
	Software bool     `json:"software,omitempty"` // Give: that card is a file

	// Originals are the shares of backup keys that a card copies to Spare. Such a request also has Holder, Points, Cards and Receiver.
	Originals []hsm.Ask `json:"originals,omitempty"`

	Backup *Backup `json:"backup,omitempty"` // Open
	Lock   *Lock   `json:"lock,omitempty"`   // Open
	Drill  bool    `json:"drill,omitempty"`  // Open: the keys are only verified. Older programs ignore this, and answer as for a restore.
	Domain string  `json:"domain,omitempty"` // Open: the slot whose key domain is opened, instead of a backup. Likewise.

	// Domains and Backups list all that is opened, if that is more than one thing. The fields above then name the first.
	Domains []string `json:"domains,omitempty"`
	Backups []Backup `json:"backups,omitempty"`
}

// SetOpens names the slots whose key domains a request opens, and the backups. Without a backup, r.Backup must describe the asking node.
func (r *Request) SetOpens(domains []string, backups []Backup) {
	if len(backups) > 0 {
		r.Backup = &backups[0]
	} else {
		r.Domain = domains[0]
	}

	if len(domains)+len(backups) > 1 {
		r.Domains = domains
		r.Backups = backups
	}
}

// Opens returns the slots whose key domains a request opens, and the backups.
func (r Request) Opens() (domains []string, backups []Backup) {
	switch {
	case len(r.Domains)+len(r.Backups) > 0:
		return r.Domains, r.Backups
	case r.Domain != "":
		return []string{r.Domain}, nil
	case r.Backup != nil:
		return nil, []Backup{*r.Backup}
	}
	return nil, nil
}

// Backup names the backup whose keys are to be opened.
type Backup struct {
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"`
	Created time.Time `json:"created"`
}

// Lock holds the public data of a backup key that its holders need.
type Lock struct {
	Public   []byte      `json:"public"`
	Need     int         `json:"need"`
	Shares   []hsm.Share `json:"shares"`
	Receiver []byte      `json:"receiver"` // point of the HSM that asks
}

// An Answer is a card's response to a request.
type Answer struct {
	Request []byte `json:"request"` // digest
	Point   []byte `json:"point"`   // public key of the card

	Proof []byte `json:"proof,omitempty"` // Register, Give

	Software bool `json:"software,omitempty"` // Register: the card is a file. Nothing proves that it is not.

	Shares [][]byte `json:"shares,omitempty"` // Give: one for each that is wanted, encrypted; null where the card has none

	Share     int    `json:"share,omitempty"` // Open: its number, from 0, and the share as hsm.Given has it
	Ephemeral []byte `json:"ephemeral,omitempty"`
	Wrapped   []byte `json:"wrapped,omitempty"`
}

const (
	requestType = "KEYFERRY CARD REQUEST"
	answerType  = "KEYFERRY CARD ANSWER"
	maxText     = 1 << 20
)

// An Asked is a request with its canonical encoding.
type Asked struct {
	Request
	body []byte
}

// Ask encodes a request canonically.
func Ask(r Request) (Asked, error) {
	body, err := json.Marshal(r)
	return Asked{r, body}, err
}

// Text returns the request as text for users to copy.
func (a Asked) Text() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: requestType, Bytes: a.body}))
}

// Digest binds answers to the request.
func (a Asked) Digest() []byte {
	sum := sha256.Sum256(a.body)
	return sum[:]
}

// Number returns the beginning of the digest. Users compare it to detect a request that was changed in transit.
func (a Asked) Number() string { return Check(a.body) }

// Check returns a short digest for users to compare, for example of a card's public key.
func Check(b []byte) string {
	sum := sha256.Sum256(b)
	s := hex.EncodeToString(sum[:8])
	return s[:4] + " " + s[4:8] + " " + s[8:12] + " " + s[12:]
}

// ID returns Number without its spaces, for URLs.
func (a Asked) ID() string { return strings.ReplaceAll(a.Number(), " ", "") }

// ParseRequest parses a pasted request.
func ParseRequest(text []byte) (a Asked, err error) {
	if a.body, err = decodeBlock(text, requestType, "a request to a card"); err != nil {
		return a, err
	}
	if err := json.Unmarshal(a.body, &a.Request); err != nil {
		return a, errors.New("this request is damaged: copy it again, from the first line to the last")
	}
	if a.Do != Register && a.Do != Give && !a.CopiesShares() && (a.Do != Open || a.Lock == nil || a.Backup == nil) {
		return a, errors.New("this request asks for something that this version of Keyferry does not know: upgrade it")
	}
	return a, nil
}

// decodeBlock finds a block in a text. A reply can quote the request above its answer, also in part.
func decodeBlock(text []byte, want, what string) ([]byte, error) {
	blocks, err := pemtext.Decode(text[:min(len(text), maxText)])
	for _, b := range blocks {
		if b.Type == want {
			return b.Bytes, nil
		}
	}

	switch {
	case errors.Is(err, files.ErrNotText):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("this text has been changed or cut, and is no longer %s: copy all of it again, or send it as a file", what)
	case len(blocks) > 0:
		return nil, fmt.Errorf("this is not %s, but %.40q", what, strings.ToLower(blocks[0].Type))
	}
	return nil, fmt.Errorf("this is not %s: copy all of it, from \"-----BEGIN\" to the last line", what)
}

// Text returns the answer as text for users to copy.
func (a Answer) Text() (string, error) {
	b, err := json.Marshal(a)
	return string(pem.EncodeToMemory(&pem.Block{Type: answerType, Bytes: b})), err
}

// ParseAnswer parses a pasted answer. The caller must check that it Answers the request.
func ParseAnswer(text []byte) (a Answer, err error) {
	b, err := decodeBlock(text, answerType, "the answer of a card")
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal(b, &a); err != nil {
		return a, errors.New("this answer is damaged: copy it again, from the first line to the last")
	}
	return a, nil
}

// Answers reports whether the answer is for this request.
func (a Answer) Answers(r Asked) bool { return subtle.ConstantTimeCompare(a.Request, r.Digest()) == 1 }

// Wants finds the share that the card with this public key opens.
func (a Asked) Wants(point []byte) (share int, ok bool) {
	if a.Lock == nil {
		return 0, false
	}
	for i, s := range a.Lock.Shares {
		for _, h := range s.Holders {
			if bytes.Equal(h.Point, point) {
				return i, true
			}
		}
	}
	return 0, false
}

// SharesOf returns the numbers of the shares that name a card. There are several only if a file has made a false claim about a spare.
func (a Asked) SharesOf(point []byte) (shares []int) {
	if a.Lock == nil {
		return nil
	}
	for i, s := range a.Lock.Shares {
		if slices.ContainsFunc(s.Holders, func(h hsm.Holder) bool { return bytes.Equal(h.Point, point) }) {
			shares = append(shares, i)
		}
	}
	return shares
}

// Accepts reports whether the card with this public key can answer.
func (a Asked) Accepts(point []byte) bool {
	return (a.Do == Register && len(a.Cards) == 0) || a.Names(point)
}

// Names reports whether the request is for certain cards, and this is one of them.
func (a Asked) Names(point []byte) bool {
	if a.Do == Open {
		_, wanted := a.Wants(point)
		return wanted
	}
	return slices.ContainsFunc(a.Cards, func(p []byte) bool { return bytes.Equal(p, point) })
}

// NewHolder returns the person who gets the card in a request to register.
func (a Asked) NewHolder() string { return cmp.Or(a.Custodian, a.Holder) }

// FurtherCard says that the card will count as one person with others, or returns "".
func (r Request) FurtherCard() string {
	if len(r.Beside) == 0 {
		return ""
	}
	return fmt.Sprintf("This is a further card of %s, who already has %s. For backups, these cards count as one person. "+
		"If it is for another person, begin again with a name that tells them apart.", r.Holder, text.And(r.Beside))
}

// HandsOver reports whether the request records that another person has a card.
func (a Asked) HandsOver() bool { return a.Do == Register && len(a.Cards) > 0 }

// Answer answers the request with the key of a card.
func (a Asked) Answer(key ecdh.KeyExchanger) (answer Answer, err error) {
	point := key.PublicKey().Bytes()
	answer = Answer{Request: a.Digest(), Point: point}
	if a.Do == Open {
		return a.giveBackupShare(key, answer)
	}

	if !a.Accepts(point) {
		return answer, errors.New("the request is for another card")
	}
	if file, tells := key.(interface{ Software() bool }); tells {
		answer.Software = file.Software()
	}

	switch a.Do {
	case Give:
		answer.Shares, err = a.giveShares(key)
	case copyShares:
		answer.Shares, err = a.giveCopies(key)
	}
	if err == nil {
		answer.Proof, err = a.prove(key, a.proved(answer))
	}
	return answer, err
}

// giveBackupShare completes the answer to Open. It tries each entry for the card, so that a forged one cannot hide the real one.
func (a Asked) giveBackupShare(key ecdh.KeyExchanger, answer Answer) (Answer, error) {
	failed := errors.New("this card does not open the keys in that backup")
	for _, i := range a.SharesOf(answer.Point) {
		s := a.Lock.Shares[i]
		for _, h := range s.Holders {
			if !bytes.Equal(h.Point, answer.Point) {
				continue
			}

			ask := hsm.Ask{Public: a.Lock.Public, Share: i, Check: s.Check, Holders: []hsm.Holder{h}, Receiver: a.Lock.Receiver, About: answer.Request}
			g, err := ask.Give(key)
			if hsm.CodeOf(err) == hsm.BadWrapped {
				failed = err
				continue
			}

			answer.Share = i
			answer.Ephemeral = g.Ephemeral
			answer.Wrapped = g.Wrapped
			return answer, err
		}
	}

	return answer, failed
}

// prove shows that the card has its private key now.
func (a Asked) prove(key ecdh.KeyExchanger, proved []byte) ([]byte, error) {
	for _, p := range a.Points {
		with, err := key.Curve().NewPublicKey(p)
		if err != nil {
			continue // it is for cards with another curve
		}
		secret, err := key.ECDH(with)
		if err != nil {
			return nil, err
		}
		defer clear(secret)
		return proof(secret, proved), nil
	}
	return nil, errors.New("the key on this card is not on P-256, P-384 or P-521")
}

func proof(secret, request []byte) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write([]byte("keyferry card\n"))
	h.Write(request)
	return h.Sum(nil)
}

// A Test lets cards show that they have the key that belongs to their public key, and can agree on secrets with it.
type Test struct{ keys []*ecdh.PrivateKey }

// NewTest creates a test for cards with any supported curve. The points go into the request.
func NewTest() (t Test, points [][]byte, err error) {
	for _, c := range []ecdh.Curve{ecdh.P256(), ecdh.P384(), ecdh.P521()} {
		k, err := c.GenerateKey(rand.Reader)
		if err != nil {
			return t, nil, err
		}
		points = append(points, k.PublicKey().Bytes())
		t.keys = append(t.keys, k)
	}
	return t, points, nil
}

// Passed reports whether an answer to Register or Give proves that it comes from the card whose public key it names.
func (t Test) Passed(a Answer) bool { return t.passed(a, a.Request) }

func (t Test) passed(a Answer, proved []byte) bool {
	for _, k := range t.keys {
		p, err := k.Curve().NewPublicKey(a.Point)
		if err != nil {
			continue
		}
		secret, err := k.ECDH(p)
		if err != nil {
			return false
		}
		defer clear(secret)
		return hmac.Equal(a.Proof, proof(secret, proved))
	}
	return false
}
