package people

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Session is one browser in which a person is logged in, on one node. Its ID is not a credential.
type Session struct {
	ID      string    `json:"id"`
	Node    string    `json:"node"`
	Account string    `json:"account"`
	Method  string    `json:"method"`  // how the person logged in
	Address string    `json:"address"` // the network address of the browser
	Browser string    `json:"browser"` // the browser family, as the browser reports it
	Began   time.Time `json:"began"`
	Seen    time.Time `json:"last_seen"`
}

// A SessionKeeper knows the sessions of this node: the console, which has the cookies.
type SessionKeeper interface {
	// Sessions lists those of an account.
	Sessions(account string) []Session
	// EndSession ends one of an account, and reports whether it was there.
	EndSession(account, id string) bool
}

const (
	SessionsPath = "/node/v1/sessions"
	// sessionsTimeout bounds the wait for other nodes to list their sessions.
	sessionsTimeout = 3 * time.Second
)

// A sessionsRequest asks a peer to list an account's sessions or, if End is set, to end one. The sending node vouches for the user,
// as it does for all actions on it.
type sessionsRequest struct {
	Account string `json:"account"`
	End     string `json:"end,omitempty"`
}

type sessionsResponse struct {
	Sessions []Session `json:"sessions"`
	Ended    bool      `json:"ended,omitempty"`
	Error    string    `json:"error,omitempty"`
}

// ServeSessions answers another node.
func (a *Accounts) ServeSessions(w http.ResponseWriter, r *http.Request) {
	var q sessionsRequest
	if !acts.ReadQuestion(w, r, &q) {
		return
	}
	acts.Respond(w, http.StatusOK, sessionsHere(a.deps.Sessions(), q))
}

func sessionsHere(k SessionKeeper, q sessionsRequest) sessionsResponse {
	switch {
	case k == nil:
		return sessionsResponse{}
	case q.End != "":
		return sessionsResponse{Ended: k.EndSession(q.Account, q.End)}
	}
	return sessionsResponse{Sessions: k.Sessions(q.Account)}
}

func (a *Accounts) ask(ctx context.Context, node string, q sessionsRequest) (answer sessionsResponse, err error) {
	if node == a.h.Name() {
		return sessionsHere(a.deps.Sessions(), q), nil
	}
	err = a.deps.Others.Post(ctx, node, SessionsPath, q, &answer)
	return answer, err
}

// Sessions lists the sessions of an account on all nodes, the newest first, and the nodes that did not answer.
func (a *Accounts) Sessions(ctx context.Context, account string) (list []Session, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, sessionsTimeout)
	defer cancel()
	var mu sync.Mutex
	var asked sync.WaitGroup
	for node := range a.h.State().Nodes {
		if !a.deps.Others.Answers(node) {
			mu.Lock()
			silent = append(silent, node)
			mu.Unlock()
			continue
		}
		asked.Go(func() {
			answer, err := a.ask(ctx, node, sessionsRequest{Account: account})
			mu.Lock()
			defer mu.Unlock()
			if err != nil || answer.Error != "" {
				silent = append(silent, node)
				return
			}
			for _, s := range answer.Sessions {
				if s.Node == node && s.Account == account { // a node may report only its own
					list = append(list, s)
				}
			}
		})
	}
	asked.Wait()
	slices.Sort(silent)
	slices.SortFunc(list, func(a, b Session) int { return cmp.Or(b.Seen.Compare(a.Seen), cmp.Compare(a.ID, b.ID)) })
	return list, silent
}

// EndSession ends a session on any node: the actor's own or, with the right to manage accounts, another's.
func (a *Accounts) EndSession(ctx context.Context, caller callers.Caller, account, node, id string) error {
	permission := model.MayManageAccounts
	if caller.Kind == model.ByAccount && caller.Name == account {
		permission = model.MayKeepAccount
	}
	if _, ok := a.h.State().Nodes[node]; !ok {
		return acts.Refuse("there is no node %q in this cluster", node)
	}
	if id == "" {
		return acts.Refuse("name the session")
	}
	end := acts.Act{Caller: caller, Permission: permission, Name: "session.end", Object: "account/" + account, Detail: "on node " + node}
	return a.h.Acts.DoLocally(ctx, end, func() error {
		answer, err := a.ask(ctx, node, sessionsRequest{Account: account, End: id})
		switch {
		case err != nil:
			return err
		case !answer.Ended:
			return acts.Refuse("this session has already ended")
		}
		return nil
	})
}

// EndAllSessions ends the sessions of an account on all nodes, including offline ones when they return.
func (a *Accounts) EndAllSessions(ctx context.Context, caller callers.Caller, account string) error {
	return a.h.Apply(ctx, &commands.EndSessions{Name: account}, caller)
}
