package authn

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Login is the data of a console session: who logged in, how, and from where. It is zero before a login.
type Login struct {
	Account    string
	Time       time.Time // when the last factor was checked
	Method     string
	ByPassword bool // and not by a passkey or certificate
	Address    string
	Browser    string // see BrowserName

	// Hash and Epoch are those of the account at the login. Each request compares them with the replicated
	// account, so a new password or "end all sessions" takes effect on every node.
	Hash  string
	Epoch uint64

	ProviderOnly bool      // see model.Actor
	Until        time.Time // of a company login: when the provider must be asked again, whatever renews the cookie

	Key *people.SigningKey // signs approvals; nil until the person has entered their password
}

// NewLogin returns the session data for a completed login by the client at address.
func NewLogin(l *people.Login, address, userAgent string) Login {
	login := Login{Account: l.Account, Time: time.Now(), Method: l.Method, Address: address, Browser: BrowserName(userAgent),
		ByPassword: l.ByPassword, Hash: l.Hash, Epoch: l.Epoch, Key: l.Key, ProviderOnly: l.ProviderOnly}
	if l.ProviderOnly {
		login.Until = login.Time.Add(SessionLifetime)
	}
	return login
}

// Confirmed returns a company login after its person has shown a passkey.
func (l Login) Confirmed() Login {
	l.ProviderOnly = false
	l.Method = people.MethodCompanyConfirmed
	l.Time = time.Now()
	return l
}

// Actor returns who acts in the session.
func (l Login) Actor() model.Actor {
	return model.Actor{Kind: model.ByAccount, Name: l.Account, ProviderOnly: l.ProviderOnly}
}

// ValidFor reports whether the account is enabled and has not ended its sessions since the login.
func (l Login) ValidFor(a model.Account) bool {
	if !l.Until.IsZero() && !time.Now().Before(l.Until) {
		return false
	}
	return a.Name != "" && !a.Disabled && a.Hash == l.Hash && a.SessionEpoch == l.Epoch
}

// Fresh reports whether the login was at most FreshLogin ago. A company login counts from its passkey.
func (l Login) Fresh() bool { return !l.ProviderOnly && time.Since(l.Time) <= FreshLogin }

// Renewed returns l made valid for a again, after a change that ended all sessions of the account. It is no fresher than l.
func (l Login) Renewed(a model.Account) Login {
	l.Hash = a.Hash
	l.Epoch = a.SessionEpoch
	return l
}

// Sessions holds the console sessions of a node. It implements people.SessionKeeper.
type Sessions struct {
	*Store[Login]
	node *node.Node
}

// NewSessions returns an empty store that follows the idle timeout of n's cluster.
func NewSessions(n *node.Node) *Sessions {
	idle := func() time.Duration {
		if m, err := n.Member(); err == nil {
			return m.Settings.SessionIdle()
		}
		return DefaultSessionIdle
	}

	store := NewStore[Login](n.Name(), idle)
	store.name = func() string {
		if m, err := n.Member(); err == nil {
			return memberName(m.State(), n.Name())
		}
		return n.Name()
	}
	return &Sessions{store, n}
}

// memberName returns a name for a node that no node of another cluster has, and that stays over restarts. A restored or rehearsing cluster
// has the ID and the names of its original, so the time when the node joined is part of it.
func memberName(s *state.State, node string) string {
	return node + "-" + acts.DigestHex(fmt.Append(nil, s.Cluster.ID, " ", s.Nodes[node].Joined.UnixMilli()))[:8]
}

// ShortID returns the part of a session's ID by which users and other nodes name it.
func ShortID(id string) string { return id[:min(len(id), 16)] }

// Sessions lists the valid sessions of an account, the most recently used first.
func (s *Sessions) Sessions(account string) []people.Session {
	m, err := s.node.Member()
	if err != nil {
		return nil
	}

	a := m.State().Accounts[account]
	now := time.Now()
	idle := s.idle()
	s.mu.Lock()
	defer s.mu.Unlock()

	list := []people.Session{}
	for id, stored := range s.live {
		l := stored.login()
		if l.Account != account || stored.expired(now, idle) || !l.ValidFor(a) {
			continue
		}
		list = append(list, people.Session{ID: ShortID(id), Node: m.Name(), Account: account, Method: l.Method,
			Address: l.Address, Browser: l.Browser, Began: stored.began.UTC(), Seen: stored.seen.UTC()})
	}

	slices.SortFunc(list, func(a, b people.Session) int { return cmp.Or(b.Seen.Compare(a.Seen), cmp.Compare(a.ID, b.ID)) })
	return list
}

// EndSession ends the account's session with the given ShortID, and reports whether there was one.
func (s *Sessions) EndSession(account, shortID string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := false
	for id, stored := range s.live {
		if ShortID(id) == shortID && stored.login().Account == account {
			delete(s.live, id)
			found = true
		}
	}
	return found
}

func (s *storedSession) login() Login {
	l, _ := s.values[dataKey{}].(Login)
	return l
}

// BrowserName returns the browser family in a User-Agent. It is one of a few fixed words, because it goes into the audit log and pages.
func BrowserName(agent string) string {
	// The order matters: most browsers claim to be several others too.
	for _, b := range []struct{ token, name string }{
		{"Firefox/", "Firefox"}, {"Edg/", "Edge"}, {"OPR/", "Opera"}, {"Chrome/", "Chrome"}, {"Safari/", "Safari"}, {"curl/", "curl"},
	} {
		if strings.Contains(agent, b.token) {
			return b.name
		}
	}
	return "unknown client"
}
