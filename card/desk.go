package card

import (
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// maxOpenRequests bounds the open requests of one person. A new one replaces the oldest.
const maxOpenRequests = 16

// ErrNoRequest means that a request is not open.
var ErrNoRequest = errors.New("this request to a card has been answered or has expired, or the node was restarted: begin again")

// A Desk holds open requests to register, and to give or copy shares. Each accepts one answer.
type Desk struct {
	mu       sync.Mutex
	requests []pending // oldest first
}

type pending struct {
	Asked
	test     Test
	receiver *ecdh.PrivateKey // of Give and Copy
}

// Register opens a request for a card to register. The caller sets all of r except the operation.
func (d *Desk) Register(r Request, now time.Time) (Asked, error) {
	r.Do = Register
	return d.ask(r, nil, now)
}

// Give asks one of r.Cards for the shares in r.Wanted.
func (d *Desk) Give(r Request, now time.Time) (Asked, error) {
	r.Do = Give
	return d.askWithReceiver(r, now)
}

func (d *Desk) askWithReceiver(r Request, now time.Time) (Asked, error) {
	receiver, err := ecdh.P384().GenerateKey(rand.Reader)
	if err != nil {
		return Asked{}, err
	}
	r.Receiver = receiver.PublicKey().Bytes()
	return d.ask(r, receiver, now)
}

func (d *Desk) ask(r Request, receiver *ecdh.PrivateKey, now time.Time) (Asked, error) {
	test, points, err := NewTest()
	if err != nil {
		return Asked{}, err
	}

	r.Points = points
	a, err := Ask(r)
	if err != nil {
		return a, err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	own := 0
	for i, p := range slices.Backward(d.requests) {
		if p.By == r.By {
			own++
		}
		if now.After(p.Until) || (p.By == r.By && own >= maxOpenRequests) {
			d.requests = slices.Delete(d.requests, i, i+1)
		}
	}

	d.requests = append(d.requests, pending{a, test, receiver})
	return a, nil
}

// find returns the position of an open request of by, or -1. The caller holds mu.
func (d *Desk) find(by string, now time.Time, is func(Asked) bool) int {
	return slices.IndexFunc(d.requests, func(p pending) bool { return p.By == by && !now.After(p.Until) && is(p.Asked) })
}

// Find returns the open request of by with an ID.
func (d *Desk) Find(id, by string, now time.Time) (Asked, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := d.find(by, now, func(a Asked) bool { return a.ID() == id })
	if i < 0 {
		return Asked{}, ErrNoRequest
	}
	return d.requests[i].Asked, nil
}

// Take accepts a card's answer to a request of by, and closes that request. A refused answer leaves it open. Wipe the result.
func (d *Desk) Take(text []byte, by string, now time.Time, expected func(Asked) bool) (Taken, error) {
	answer, err := ParseAnswer(text)
	if err != nil {
		return Taken{}, err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	i := d.find(by, now, answer.Answers)
	if i < 0 || !expected(d.requests[i].Asked) {
		return Taken{}, errors.New("this answer is for another request, or for one that has been answered or has expired: " +
			"let the card answer the request that is shown now")
	}

	p := d.requests[i]
	if !p.Accepts(answer.Point) {
		return Taken{}, fmt.Errorf("the request is not for the card %s", Check(answer.Point))
	}
	if !p.test.passed(answer, p.proved(answer)) {
		return Taken{}, errors.New("the card did not prove that it has the key that it names: let it answer again")
	}

	take := p.takeShares
	if p.CopiesShares() {
		take = p.takeCopies
	}

	t, err := take(p.receiver, answer)
	if err == nil {
		d.requests = slices.Delete(d.requests, i, i+1)
	}
	return t, err
}

// Registered accepts a card's answer to a request of by, and returns the request and the public key of the card.
func (d *Desk) Registered(text []byte, by string, now time.Time) (Request, []byte, error) {
	t, err := d.Take(text, by, now, func(a Asked) bool { return a.Do == Register })
	return t.Request, t.Point, err
}
