package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
)

// ForwardPath is where a node takes the requests that others forward to it. SilencePath is where it says whether it
// hears a leader.
const (
	ForwardPath = "/cluster/v1/forward"
	SilencePath = "/cluster/v1/silence"
)

// Handler serves what nodes ask of one another, for the peers of a Link. It is mounted at /cluster/.
func (c *Cluster) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+ForwardPath, c.serveForward)
	mux.HandleFunc("GET "+HistoryPath, c.serveHistory)
	mux.HandleFunc("GET "+SilencePath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(c.silence())
	})
	return mux
}

func (c *Cluster) serveForward(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxForward))
	if err != nil {
		http.Error(w, "the request cannot be read", http.StatusBadRequest)
		return
	}
	var request Request
	var answer Answer
	if err := model.UnmarshalStrict(body, &request); err != nil {
		answer.Error = model.Errorf(model.Invalid, "the forwarded request cannot be read: %v", err)
	} else {
		ctx, cancel := context.WithTimeout(r.Context(), proposeTimeout)
		defer cancel()
		answer = c.Answer(ctx, link.PeerOf(r), request)
	}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(answer); err != nil {
		c.log.Warn("a forwarded command was carried out, but the answer was not taken", "node", link.PeerOf(r), "error", err)
	}
}

// Forward implements Forwarder over the link.
func (l *Link) Forward(ctx context.Context, node string, r Request) (Answer, error) {
	body, err := json.Marshal(r)
	if err != nil {
		return Answer{}, model.Errorf(model.Internal, "the request cannot be encoded: %v", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+node+ForwardPath, bytes.NewReader(body))
	if err != nil {
		return Answer{}, model.Errorf(model.Internal, "the request cannot be made: %v", err)
	}
	response, err := l.Client().Do(request)
	if err != nil {
		if _, dialing := errors.AsType[*link.DialError](err); dialing {
			return Answer{}, model.Errorf(model.NoLeader, "%v", err)
		}
		return Answer{}, model.Errorf(model.Uncertain,
			"node %q leads, but its answer did not come (%v), so the change may have been done: check before you repeat it", node, err)
	}
	defer response.Body.Close()
	b, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err != nil {
		return Answer{}, model.Errorf(model.Uncertain,
			"node %q leads, but its answer broke off (%v), so the change may have been done: check before you repeat it", node, err)
	}
	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusForbidden:
		return Answer{}, model.Errorf(model.Denied, "node %q does not know this node as a member of the cluster", node)
	default:
		return Answer{}, model.Errorf(model.Internal, "node %q does not take forwarded commands: %s", node, response.Status)
	}
	var answer Answer
	if err := json.Unmarshal(b, &answer); err != nil {
		return Answer{}, model.Errorf(model.Uncertain,
			"node %q leads, but its answer cannot be read, so the change may have been done: check before you repeat it", node)
	}
	return answer, nil
}

// Silence implements Watcher over the link.
func (l *Link) Silence(ctx context.Context, node string) (s Silence, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+node+SilencePath, nil)
	if err != nil {
		return s, err
	}
	response, err := l.Client().Do(request)
	if err != nil {
		return s, err
	}
	defer response.Body.Close()
	b, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err != nil || response.StatusCode != http.StatusOK {
		return s, model.Errorf(model.Internal, "node %q does not say whether it hears a leader: %s, %v", node, response.Status, err)
	}
	return s, json.Unmarshal(b, &s)
}
