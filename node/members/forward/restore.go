package forward

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// The guided restore of one node can lead that of others. Its messages take the route of forms, so they need the same trust, obey
// refuse_forwarded, and have their codes sealed in the same way.

// restoreURI is no operation of the API.
const restoreURI = "/restore-flow"

// maxSealed limits the sealed part of a RestoreMessage. It fits a code for each of a thousand slots.
const maxSealed = 1 << 20

// A RestoreMessage is from the guided restore of one node to that of another.
type RestoreMessage struct {
	Actor  model.Actor     // for whom the sender acts
	Plain  json.RawMessage // never has a secret
	Sealed []byte          // without it, the message arrives even if the target's HSM is faulty
}

// A Declined is the error of a target that has read a RestoreMessage, and has not done what it asks.
type Declined string

func (d Declined) Error() string { return string(d) }

// SendRestore returns the answer of a node to a message. Its errors are those of Send, and Declined.
func (p *Peer) SendRestore(ctx context.Context, node string, m RestoreMessage) (json.RawMessage, error) {
	if !p.deps.Seen(node).Answers {
		return nil, ErrOffline
	}

	q := Request{Method: http.MethodGet, URI: restoreURI, Caller: &m.Actor, Restore: m.Plain}
	if len(m.Sealed) > 0 {
		q.Method = http.MethodPost
	}

	answer, file, err := p.Send(ctx, node, q, bytes.NewReader(m.Sealed))
	switch {
	case err != nil:
		return nil, err
	case file != nil:
		return nil, errors.Join(ErrLost, file.Close())
	case answer.Status == http.StatusConflict:
		return nil, Declined(acts.Line(answer.Error))
	case answer.Status != http.StatusOK:
		return nil, fmt.Errorf("%w: it answers with the status %d", ErrLost, answer.Status)
	}
	return answer.JSON, nil
}

// serveRestore passes a message to the guided restore.
func (p *Peer) serveRestore(_ http.ResponseWriter, r *http.Request) {
	in := Received(r)
	answer, err := p.answerRestore(r, in)
	if err != nil {
		in.Answer = Answer{Status: http.StatusConflict, Error: err.Error()}
		return
	}
	in.Answer = Answer{Status: http.StatusOK, JSON: answer}
}

func (p *Peer) answerRestore(r *http.Request, in *Incoming) (json.RawMessage, error) {
	if in.Caller == nil || (in.Caller.Kind != model.ByAccount && in.Caller.Kind != model.ByConsole) {
		return nil, errors.New("only a person can continue a restore")
	}

	sealed, err := io.ReadAll(io.LimitReader(r.Body, maxSealed))
	defer clear(sealed)
	if err != nil {
		return nil, err
	}
	return p.deps.Restore(r.Context(), in.From, RestoreMessage{Actor: CallerFrom(in.From, *in.Caller), Plain: in.restore, Sealed: sealed})
}

// CallerFrom returns the actor under which a caller on another node acts on this one. Root of that node is not root of this one.
func CallerFrom(node string, caller model.Actor) model.Actor {
	if caller.Kind != model.ByConsole {
		return caller
	}

	const maxName = 64
	name := caller.Name + "@" + node
	return model.Actor{Kind: model.ByConsole, Name: name[max(0, len(name)-maxName):]}
}
