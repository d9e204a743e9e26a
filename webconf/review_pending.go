package webconf

import (
	"crypto/rand"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/web/httperr"
)

// reviewTime bounds how long a form stays in memory, with its codes.
const reviewTime = 10 * time.Minute

// A pendingForm waits for the confirmation of its review.
type pendingForm struct {
	id, path string
	back     string // the page after "Cancel"
	digest   string // of the review
	values   url.Values
	files    map[string][]byte
}

// pendingForms holds the latest pending form of each account.
type pendingForms struct {
	mu    sync.Mutex
	forms map[string]pendingForm
}

func (p *pendingForms) put(account string, f pendingForm) (id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.forms == nil {
		p.forms = map[string]pendingForm{}
	}
	id, path := rand.Text(), f.path
	f.id = id
	p.forms[account] = f
	time.AfterFunc(reviewTime, func() { _, _ = p.take(account, id, path) })
	return id
}

// take returns a form once.
func (p *pendingForms) take(account, id, path string) (pendingForm, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.forms[account]
	if f.id != id || f.path != path || f.values == nil {
		return pendingForm{}, httperr.New(http.StatusConflict, api.Expired,
			"this review was already confirmed, has expired, or was replaced by a later one: check the current state, and send the form again")
	}
	delete(p.forms, account)
	return f, nil
}

func (p *pendingForms) drop(account string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.forms, account)
}
