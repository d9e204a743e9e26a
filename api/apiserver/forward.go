package apiserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/forward"
)

// onParam names the node in the path of a call for another node.
const onParam = "on"

// relayTimeout is how long another node may take, as for a large backup.
const relayTimeout = 10 * time.Minute

// relay passes a call on to the node that its path names. That node authorizes it again, and hides what the caller may not see.
func relay(c *call) error {
	req := c.http.Request()
	node := c.http.Param(onParam)
	uri, ok := strings.CutPrefix(req.URL.RequestURI(), api.Prefix+api.OnPrefix+node+"/")
	if _, member := c.m.State().Nodes[node]; !member || !ok {
		return httperr.NotFound("there is no such node in this cluster")
	}

	uri = api.Prefix + "/" + uri
	if node == c.m.Name() {
		return c.http.Redirect(http.StatusTemporaryRedirect, uri)
	}

	body, err := httpserve.BufferBody(c.http)
	if err != nil {
		return err
	}
	defer clear(body) // it may contain codes

	q := forward.Request{Method: req.Method, URI: uri, ContentType: req.Header.Get("Content-Type"), Caller: &c.actor}
	c.extendDeadline(relayTimeout)
	answer, err := passOn(c.ctx, c.m, node, q, body)
	switch {
	case err != nil:
		return err
	case answer.Status == http.StatusNoContent:
		return c.http.NoContent(answer.Status)
	}

	return c.http.JSONBlob(answer.Status, answer.JSON)
}

// passOn sends a call to another node, and returns its answer, which has JSON.
func passOn(ctx context.Context, m *node.Member, to string, q forward.Request, body []byte) (forward.Answer, error) {
	if !m.Peers.AnswersNow(ctx, to) {
		return forward.Answer{}, relayError(to, forward.ErrOffline)
	}

	answer, file, err := m.Forward.Send(ctx, to, q, bytes.NewReader(body))
	switch {
	case err != nil:
		return forward.Answer{}, relayError(to, err)
	case file != nil:
		return forward.Answer{}, relayError(to, errors.Join(forward.ErrLost, file.Close()))
	case answer.Uncertain, answer.JSON == nil, !isStatusOfAPI(answer.Status):
		return forward.Answer{}, relayError(to, forward.ErrLost)
	}
	return answer, nil
}

func isStatusOfAPI(status int) bool {
	return status == http.StatusOK || status == http.StatusAccepted || status == http.StatusNoContent || (status >= 400 && status <= 599)
}

func relayError(node string, err error) error {
	switch {
	case errors.Is(err, forward.ErrOffline):
		return httperr.New(http.StatusServiceUnavailable, api.Offline, "%s is offline, so nothing was done there: try again when it is back", node)
	case errors.Is(err, forward.ErrLost):
		return httperr.New(http.StatusServiceUnavailable, api.Uncertain, "the answer of %s was lost: check before you repeat the action", node)
	}
	return err
}

// forwardedHandler serves the calls that other nodes pass on, and the turns that this node takes in its own jobs.
func (s *Server) forwardedHandler() http.Handler {
	forOthers := s.newRouter(admitForwarded, (*api.Operation).Forwards)
	forJobs := s.newRouter(admitForwarded, (*api.Operation).IsAction)

	return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		router := forOthers
		if forward.Received(r).Own {
			router = forJobs
		}

		w := &collector{header: http.Header{}}
		router.ServeHTTP(w, r)
		if w.Len() == 0 {
			w.WriteString("null")
		}
		forward.Received(r).Answer = forward.Answer{Status: w.status, JSON: json.RawMessage(w.Bytes())}
	})
}

// admitForwarded checks the caller for whom another node vouches.
func admitForwarded(c *call, op *api.Operation) error {
	in := forward.Received(c.http.Request())
	switch caller := in.Caller; {
	case c.m == nil:
		return c.notMember
	case c.http.Param(onParam) != "":
		return httperr.Invalid("a call is passed on only once: name one node")
	case in.Own:
	case caller.Kind == model.ByConsole:
		*caller = forward.CallerFrom(in.From, *caller)
	case caller.Kind != model.ByAccount || caller.Token == "":
		return httperr.New(http.StatusForbidden, api.Denied, "only the command line and API tokens can call through another node")
	}

	c.actor = *in.Caller
	if err := c.checkReach(op); err != nil {
		return err
	}
	if err := c.m.State().CheckAPIToken(c.actor, time.Now()); err != nil {
		return err
	}

	changes := op.Method != http.MethodGet && !strings.HasPrefix(c.http.Path(), api.Prefix+api.DryRunPrefix)
	if err := c.admitActor(op); err != nil || !changes || in.Own {
		return err
	}
	return c.m.Forward.Record(c.http.Request())
}

// isPassedOn reports whether a call comes from another node, or is a turn in a job.
func (c *call) isPassedOn() bool { return forward.Received(c.http.Request()) != nil }

// checkReach keeps an API token from reaching an operation of the socket by way of a job.
func (c *call) checkReach(op *api.Operation) error {
	if c.actor.Token != "" && op.Reach == api.SocketOnly {
		return errSocketOnly
	}
	return nil
}

// A collector keeps a response in memory.
type collector struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *collector) Header() http.Header    { return w.header }
func (w *collector) WriteHeader(status int) { w.status = status }
