package forward

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/replay"
)

// Errors of Send. Only after ErrLost may the target have acted.
var (
	ErrOffline = errors.New("the node is offline")
	ErrLost    = errors.New("the answer of the node was lost")
)

const (
	// catchUpTimeout limits how long either node waits to catch up with the other. It then continues with its own state.
	catchUpTimeout = 3 * time.Second

	// offlineTimeout limits how long the target may be offline before a request to it is canceled.
	offlineTimeout = 30 * time.Second
)

// A File is an answer that is a download.
type File struct {
	io.ReadCloser
	Name string
	Size int64 // -1 if not known
}

// Send runs a request on a node, and returns its answer or, for a download, a file that the caller must close. body is read only for
// POST. If the node refuses to take requests from this one, the error is a refusal with its reason.
func (p *Peer) Send(ctx context.Context, node string, q Request, body io.Reader) (Answer, *File, error) {
	ctx, cancel := context.WithCancel(ctx)
	go p.watch(ctx, node, cancel)
	resp, err := p.send(ctx, node, q, body)
	if err != nil {
		cancel()
		return Answer{}, nil, err
	}
	if resp.Header.Get(kindHeader) == kindFile {
		_, params, _ := mime.ParseMediaType(resp.Header.Get("Content-Disposition"))
		return Answer{}, &File{cancelOnClose{resp.Body, cancel}, params["filename"], resp.ContentLength}, nil
	}
	defer cancel()
	defer resp.Body.Close()

	var a Answer
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(&a); err != nil {
		return Answer{}, nil, fmt.Errorf("%w: %w", failureOf(q), err)
	}
	p.catchUp(ctx, a.Index) // the next page, and the next node, must know what was done
	return a, nil, nil
}

// failureOf returns the error for a connection that broke after the request was sent.
func failureOf(q Request) error {
	if q.Method == http.MethodGet {
		return ErrOffline
	}
	return ErrLost
}

func (p *Peer) send(ctx context.Context, node string, q Request, body io.Reader) (*http.Response, error) {
	s := p.h.State()
	h, err := json.Marshal(head{Cluster: s.Cluster.ID, From: p.h.Name(), To: node, Index: s.Index, Stamp: replay.NewStamp(), Request: q})
	if err != nil {
		return nil, err
	}

	var frames io.Reader = bytes.NewReader(frame(h))
	if q.Method != http.MethodGet {
		key, err := p.fetchKey(ctx, node)
		if err != nil {
			return nil, err
		}
		sealed, err := seal(key, h, body)
		if err != nil {
			return nil, err
		}
		frames = io.MultiReader(frames, sealed)
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+node+Path, frames)
	if err != nil {
		return nil, err
	}
	if q.Method == http.MethodGet {
		req.Header["Idempotency-Key"] = nil // lets net/http try again if an idle connection was closed
	}
	return p.do(req, failureOf(q))
}

// do returns a response that comes from the other end of the route. failure is the error if the outcome of req is unknown.
func (p *Peer) do(req *http.Request, failure error) (*http.Response, error) {
	resp, err := p.deps.Client().Do(req)
	if e, ok := errors.AsType[bodyError](err); ok {
		return nil, e.error
	}
	if _, ok := errors.AsType[*link.DialError](err); ok {
		failure = ErrOffline
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", failure, err)
	}

	kind := resp.Header.Get(kindHeader)
	if kind == kindAnswer || kind == kindFile {
		return resp, nil
	}
	defer resp.Body.Close()

	switch {
	case kind == kindRefuse:
		reason, _ := io.ReadAll(io.LimitReader(resp.Body, maxText)) // a part of the reason will do
		return nil, acts.Refuse("%s", acts.Line(string(reason)))
	case resp.StatusCode == http.StatusServiceUnavailable, resp.StatusCode == http.StatusForbidden: // it is starting, or does not admit this node
		failure = ErrOffline
	}

	return nil, fmt.Errorf("%w: it answers %s", failure, resp.Status)
}

// watch cancels the request if the node goes offline without closing its connections.
func (p *Peer) watch(ctx context.Context, node string, giveUp func()) {
	began := time.Now()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			if time.Since(began) > offlineTimeout && time.Since(p.deps.Seen(node).Last) > offlineTimeout {
				giveUp()
			}
		}
	}
}

func (p *Peer) catchUp(ctx context.Context, index uint64) {
	if p.h.Cluster.Status().Quorum { // without a majority, no entries will arrive
		acts.AwaitState(ctx, p.h.Cluster, catchUpTimeout, func(s *state.State) bool { return s.Index >= index })
	}
}

type cancelOnClose struct {
	io.ReadCloser
	cancel func()
}

func (c cancelOnClose) Close() error {
	defer c.cancel()
	return c.ReadCloser.Close()
}
