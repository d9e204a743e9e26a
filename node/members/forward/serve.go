package forward

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Incoming is a forwarded request as the console of the target sees it. The console fills in Answer, or writes a file.
type Incoming struct {
	From   string // the node of the login
	Login  Login
	Review Reviewing
	Caller *model.Actor // of the API
	Own    bool         // it comes from a job of this node: see CallHere
	Answer Answer

	restore json.RawMessage // see Request.Restore
}

type incomingKey struct{}

// Received returns the Incoming of a request that was forwarded to this node, and nil for any other.
func Received(r *http.Request) *Incoming {
	in, _ := r.Context().Value(incomingKey{}).(*Incoming)
	return in
}

// Serve answers POST on Path.
func (p *Peer) Serve(w http.ResponseWriter, r *http.Request) {
	// A sender that is still writing would see a broken connection in place of the answer.
	drain := func() { _, _ = io.Copy(io.Discard, r.Body) }
	req, err := p.receive(r)
	console := p.deps.Console.Load()
	if err == nil && Received(req).Caller != nil {
		console = p.deps.API.Load()
	}
	if err == nil && Received(req).restore != nil {
		console = new(http.Handler(http.HandlerFunc(p.serveRestore)))
	}
	if err == nil && console == nil {
		err = fmt.Errorf("WebConf on %s is not running yet: try again in a moment", p.h.Name())
	}
	if err != nil {
		drain()
		refuse(w, err)
		return
	}

	file := &fileWriter{to: w, header: http.Header{}}
	(*console).ServeHTTP(file, req)
	if file.status == http.StatusOK {
		return
	}

	drain()
	answer := Received(req).Answer
	if answer.Status == 0 { // neither a file nor an answer
		answer = Answer{Status: http.StatusInternalServerError, Error: "an internal error: the node has not answered the request", Uncertain: true}
	}

	answer.Index = p.h.State().Index
	w.Header().Set(kindHeader, kindAnswer)
	acts.Respond(w, http.StatusOK, answer)
}

// CallHere runs a call of the API on this node, as its turn in a job of the caller.
func (p *Peer) CallHere(r *http.Request, caller model.Actor) Answer {
	in := &Incoming{From: p.h.Name(), Caller: &caller, Own: true}
	handler := *p.deps.API.Load() // it has started the job
	handler.ServeHTTP(nil, r.WithContext(context.WithValue(r.Context(), incomingKey{}, in)))
	return in.Answer
}

func refuse(w http.ResponseWriter, reason error) {
	w.Header().Set(kindHeader, kindRefuse)
	w.WriteHeader(http.StatusForbidden)
	_, _ = io.WriteString(w, reason.Error())
}

// Admit refuses a node that may not forward requests to this one.
func (p *Peer) Admit(from string) error {
	if p.deps.Refuses() {
		return fmt.Errorf("node %s is configured to refuse requests through other nodes", p.h.Name())
	}
	if !p.h.State().Trusts(p.h.Name(), from) {
		return fmt.Errorf("node %s does not trust %s, so it refuses requests through that node", p.h.Name(), from)
	}
	return p.h.Member()
}

// receive returns the request that r carries.
func (p *Peer) receive(r *http.Request) (*http.Request, error) {
	var h head
	raw, err := readFrame(r.Body, maxHead)
	if err != nil || json.Unmarshal(raw, &h) != nil || !strings.HasPrefix(h.URI, "/") || (h.Method != http.MethodGet && h.Method != http.MethodPost) {
		return nil, errors.New("the request is not well-formed")
	}
	if h.Cluster != p.h.State().Cluster.ID || h.To != p.h.Name() || h.From != p.deps.PeerOf(r) {
		return nil, errors.New("the request is for another node or cluster")
	}

	p.catchUp(r.Context(), h.Index)
	if err := p.Admit(h.From); err != nil {
		return nil, err
	}

	var body io.Reader = http.NoBody
	if h.Method == http.MethodPost { // GET changes nothing, and must work even if the HSM or the clock is faulty
		if body, err = p.unseal(h, raw, r.Body); err != nil {
			return nil, err
		}
	}

	ctx := context.WithValue(r.Context(), incomingKey{}, &Incoming{From: h.From, Login: h.Login, Review: h.Review, Caller: h.Caller, restore: h.Restore})
	req, err := http.NewRequestWithContext(ctx, h.Method, "https://"+h.To+h.URI, body)
	if err != nil {
		return nil, errors.New("the address is not well-formed")
	}

	req.RemoteAddr = r.RemoteAddr
	req.Header.Set("Content-Type", h.ContentType)
	return req, nil
}

// unseal returns the body of a request that is new and unchanged.
func (p *Peer) unseal(h head, raw []byte, frames io.Reader) (io.Reader, error) {
	if err := h.Check(time.Now()); err != nil {
		return nil, err
	}
	key, err := p.deps.Sealing()
	if err != nil {
		return nil, err
	}
	body, err := open(key, raw, frames)
	if err != nil {
		return nil, err
	}
	return body, p.seen.Add(h.From, h.Stamp, time.Now())
}

// Record writes to the audit log through which node a user has sent the form or call r. It comes before the entries of the action.
func (p *Peer) Record(r *http.Request) error {
	in := Received(r)
	detail := fmt.Sprintf("form %s, from %s", r.URL.Path, in.Login.Origin)
	actor := model.Actor{Kind: model.ByAccount, Name: in.Login.Account}
	if in.Caller != nil {
		actor = *in.Caller
		detail = "call " + r.URL.Path
	}
	return p.h.Acts.Note(r.Context(), actor, model.NoteForwarded, "node/"+in.From, model.Done, "through "+in.From+": "+detail)
}

// A fileWriter passes a download on to the other node, and nothing else that the console writes.
type fileWriter struct {
	to     http.ResponseWriter
	header http.Header
	status int
}

func (f *fileWriter) Header() http.Header { return f.header }

func (f *fileWriter) WriteHeader(status int) {
	if f.status != 0 {
		return
	}
	f.status = status
	if status != http.StatusOK {
		return
	}
	for _, name := range []string{"Content-Disposition", "Content-Length"} {
		f.to.Header()[name] = f.header[name]
	}
	f.to.Header().Set(kindHeader, kindFile)
	f.to.WriteHeader(status)
}

func (f *fileWriter) Write(b []byte) (int, error) {
	f.WriteHeader(http.StatusOK)
	if f.status != http.StatusOK {
		return len(b), nil
	}
	return f.to.Write(b)
}
