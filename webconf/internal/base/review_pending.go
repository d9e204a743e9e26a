package base

import (
	"crypto/rand"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
)

// reviewTime bounds how long a form stays in memory, with its codes.
const reviewTime = 10 * time.Minute

// A PendingForm waits for the confirmation of its review.
type PendingForm struct {
	id, Path string
	back     string // the page after "Cancel"
	digest   string // of the review
	Values   url.Values
	Files    map[string][]byte
}

// pendingForms holds the latest pending form of each account.
type pendingForms struct {
	mu    sync.Mutex
	forms map[string]PendingForm
	taken map[string]string       // the ID of the last review that each account has answered
	ahead map[string]confirmation // by account; see Route.Prepares
}

// A confirmation is the digest of a review that was confirmed before its action.
type confirmation struct {
	digest string
	time   time.Time
}

// prepareTime bounds how long a confirmation counts for a later form. It leaves time to write a code down, or to fetch a card.
const prepareTime = 30 * time.Minute

// prepare keeps the digest of a review for the form that carries out its action. An empty digest drops the earlier one.
func (p *pendingForms) prepare(account, digest string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.ahead == nil {
		p.ahead = map[string]confirmation{}
	}
	p.ahead[account] = confirmation{digest, time.Now()}
}

// prepared returns the digest that prepare has kept, or "".
func (p *pendingForms) prepared(account string) string {
	p.mu.Lock()
	defer p.mu.Unlock()

	if c := p.ahead[account]; time.Since(c.time) < prepareTime {
		return c.digest
	}
	return ""
}

// Put stores the form of an account in place of its earlier one, until it expires.
func (p *pendingForms) Put(account string, f PendingForm) (id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.forms == nil {
		p.forms = map[string]PendingForm{}
		p.taken = map[string]string{}
	}
	id = rand.Text()
	f.id = id
	p.forms[account] = f
	time.AfterFunc(reviewTime, func() { p.expire(account, id) })
	return id
}

func (p *pendingForms) expire(account, id string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.forms[account].id == id {
		delete(p.forms, account)
	}
}

// take returns a form once.
func (p *pendingForms) take(account, id, path string) (PendingForm, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.forms[account]
	if last, answered := p.taken[account]; answered && last == id {
		return PendingForm{}, httperr.New(http.StatusConflict, api.Expired,
			"this review was already confirmed or cancelled, and nothing was repeated. A password or code that was shown is still the same")
	}
	if f.id != id || f.Path != path || f.Values == nil {
		return PendingForm{}, httperr.New(http.StatusConflict, api.Expired,
			"this review has expired, or was replaced by a later one: check the current state, and send the form again")
	}
	delete(p.forms, account)
	p.taken[account] = id
	return f, nil
}

// Drop forgets the pending form of an account.
func (p *pendingForms) Drop(account string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.forms, account)
	delete(p.ahead, account)
}
