package outbound

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Path is the route on which members ask each other for secrets. The ID follows.
const Path = "/node/v1/outbound/"

// A Manager keeps a member's Local equal to the replicated state, and carries out what people ask for.
type Manager struct {
	*Local
	h    *acts.Host
	deps Deps

	following  sync.Mutex // serializes update and sweep, and guards incomplete
	incomplete bool       // a secret may be missing
}

// Deps holds the dependencies of a Manager.
type Deps struct {
	Get     func(ctx context.Context, node, path string, read func(io.Reader) error) error
	Answers func(node string) bool
	Changed func() // gives Local's destinations and recipients to the parts that use them

	// Fixed returns the destinations and recipients of this node's configuration file.
	Fixed func() (destinations []Fixed, recipients []string)
}

// Fixed is a destination in the configuration file.
type Fixed struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Replacement returns the one among the fixed destinations of a node that it uses in place of an added one, or nil.
func Replacement(fixed []Fixed, added model.Destination) *Fixed {
	for _, f := range fixed {
		if f.Name == added.Name || f.Address == added.Address {
			return &f
		}
	}
	return nil
}

// NewManager returns the Manager of a member.
func NewManager(l *Local, h *acts.Host, deps Deps) *Manager {
	return &Manager{Local: l, h: h, deps: deps, incomplete: true}
}

// Fixed returns the destinations of this node's configuration file.
func (m *Manager) Fixed() []Fixed {
	destinations, _ := m.deps.Fixed()
	return destinations
}

const (
	retry        = 3 * time.Second
	fetchTimeout = 2 * time.Second
)

// Follow applies changes until ctx ends.
func (m *Manager) Follow(ctx context.Context) {
	tick := time.NewTicker(retry)
	defer tick.Stop()
	for again := true; ; {
		_, changed := m.h.Cluster.Watch()
		m.update(ctx, again)
		if again {
			m.sweep()
		}
		select {
		case <-changed:
			again = false
		case <-tick.C:
			again = true
		case <-ctx.Done():
			return
		}
	}
}

func settingsOf(s *state.State) settings {
	next := settings{Secrets: s.OutboundSecrets(), History: s.Cluster.ID + "/" + s.Cluster.Generation, Index: s.Index}
	for _, name := range slices.Sorted(maps.Keys(s.Destinations)) {
		next.Destinations = append(next.Destinations, s.Destinations[name])
	}
	for _, name := range slices.Sorted(maps.Keys(s.Recipients)) {
		next.Recipients = append(next.Recipients, s.Recipients[name])
	}
	return next
}

func (s settings) equal(o settings) bool {
	return slices.Equal(s.Destinations, o.Destinations) && slices.Equal(s.Recipients, o.Recipients) && slices.Equal(s.Secrets, o.Secrets)
}

// origin returns the node on which the secrets of a destination or recipient were entered, or "".
func (s settings) origin(id string) string {
	for _, d := range s.Destinations {
		if d.Secret == id {
			return d.Saved.Node
		}
	}
	for _, r := range s.Recipients {
		if r.Secret == id {
			return r.Saved.Node
		}
	}
	return ""
}

// update takes the settings from the current state. If again is set, it asks other nodes for missing secrets even if the settings are
// unchanged. It fetches secrets first, so that a new destination does not begin with a failure.
func (m *Manager) update(ctx context.Context, again bool) {
	m.following.Lock()
	defer m.following.Unlock()
	s := m.h.State()
	current := m.get()
	next := settingsOf(s)
	// The state is empty or older than the stored copy, as while the node replays its log.
	if s.Cluster.ID == "" || (next.History == current.History && next.Index < current.Index) {
		return
	}

	changed := !next.equal(current)
	if !changed && !(again && m.incomplete) {
		return
	}

	m.incomplete = false
	fetched := false
	for _, id := range next.Secrets { // also those of waiting requests, whose node may be gone when they are approved
		origin := next.origin(id)
		if id == s.Provider.Secret {
			origin = s.Provider.Saved.Node
		}
		fetched = m.fetch(ctx, s, id, origin) || fetched
	}

	if changed {
		content, _ := json.Marshal(next) // it came from JSON
		if err := m.vault.write(settingsFile, content); err != nil {
			m.h.Log.Error("this node cannot send to added recipients after a restart, until it is unsealed", "error", err)
		}
		m.set(next)
	}

	if changed || fetched {
		m.deps.Changed()
	}
}

// fetch asks other nodes for secrets that this one lacks, first the node where they were entered. It reports whether it got them.
func (m *Manager) fetch(ctx context.Context, s *state.State, id, origin string) bool {
	if m.vault.content(id) != nil {
		return false
	}

	others := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Nodes)), func(n string) bool { return n == origin || !m.deps.Answers(n) })
	for _, node := range append([]string{origin}, others...) {
		if _, member := s.Nodes[node]; !member || node == m.h.Name() {
			continue
		}
		var content []byte
		askCtx, cancel := context.WithTimeout(ctx, fetchTimeout)
		err := m.deps.Get(askCtx, node, Path+id, func(r io.Reader) (err error) {
			content, err = io.ReadAll(io.LimitReader(r, maxSecrets))
			return err
		})
		cancel()
		if err == nil && idOf(content) == id && m.vault.put(content) == nil {
			return true
		}
	}

	m.incomplete = true
	return false
}

// Serve sends secrets to another member.
func (m *Manager) Serve(w http.ResponseWriter, r *http.Request) {
	if r.PathValue("id") == allowedID {
		m.serveAllowed(w)
		return
	}

	content := m.vault.content(r.PathValue("id"))
	if content == nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Write(content)
}

// sweep deletes the secrets that nothing needs.
func (m *Manager) sweep() {
	m.following.Lock()
	defer m.following.Unlock()
	s := m.h.State()
	current := m.get()
	// Without a majority, or before update has caught up, the list of needed secrets may be out of date.
	if !m.h.Cluster.Status().Quorum || !settingsOf(s).equal(current) {
		return
	}

	keep := slices.Clone(current.Secrets)
	for _, d := range current.Destinations {
		keep = append(keep, idOf([]byte(d.Issuers)))
	}

	for _, r := range current.Recipients {
		keep = append(keep, idOf([]byte(r.Issuers)))
	}
	m.vault.sweep(keep)
}
