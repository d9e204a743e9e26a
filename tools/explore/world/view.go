package explore

import (
	"encoding/json"
	"fmt"
	"slices"
)

// A view is what the tokens hold, and what Keyferry says, at about the same time.
type view struct {
	tokens   map[place]token   // those that are open
	statuses map[string]status // of each node that is running
	slots    map[string]slotList

	rows      []row
	destroyed []lostKey
	vanished  []lostKey // read only if a key is gone
	saved     []savedKey
	escrow    escrowList
	people    []account
	policies  []policy
	clients   []listedClient
	audit     []auditEntry // the newest first, down to world.mark if that is still there
	agreement struct{ Agree bool }
}

type place struct{ node, slot string }

type status struct {
	Quorum bool
	Leader string
	Nodes  []struct {
		Name, Status   string
		Answers, Voter bool
	}
	Problems []problem
}

type problem struct{ Kind, Severity, Subject, Text, Remedy string }

// alerts returns the problems that are more than notes.
func (s status) alerts() []problem {
	return slices.DeleteFunc(slices.Clone(s.Problems), func(p problem) bool { return p.Severity == "info" })
}

type slotList struct {
	Here  []ownToken
	Slots []listedSlot
}

type ownToken struct {
	Label, Mode, Serial, State, Reason string
	Waits, Kept                        bool
	Custodians                         bool   `json:"waits_for_custodians"`
	ClosedBy                           string `json:"closed_by"`
}

type listedSeat struct {
	State, Receiver, Mode string
	Kept                  bool
	ClosedBy              string `json:"closed_by"`
}

type listedSlot struct {
	Label    string
	Isolated bool
	Policies map[string]policy
	Seats    map[string]listedSeat
	Domain   struct{ ID string }
	Sync     struct {
		Mode      string
		Seal      bool
		Deletions int `json:"deletions_after"`
	}
	Partition struct {
		Uses, Selected []string
		Accounts       string
		Version        int
	}
}

func (v *view) slot(m *machine, label string) (listedSlot, bool) {
	for _, s := range v.slots[m.name].Slots {
		if s.Label == label {
			return s, true
		}
	}
	return listedSlot{}, false
}

// signs reports whether Keyferry lists a key on an open token that has it.
func (v *view) signs(k *key) bool {
	r, _ := v.row(k)
	return slices.ContainsFunc(r.Holders, func(node string) bool { return v.tokens[place{node, k.slot}].has(k) })
}

// A row is a key in the coverage.
type row struct {
	Key      struct{ Fingerprint, Label, ID string }
	Nodes    map[string]string
	Reasons  map[string]string
	Holders  []string
	Accepted json.RawMessage
}

type lostKey struct{ Key struct{ FP string } }

type savedKey struct {
	Fingerprint, Status, Cause string
	Backup                     savedFile
	Ended                      bool `json:"acceptance_ended"`
}

// A savedFile is the best backup of a key.
type savedFile struct {
	Node, File string
	Local      bool // it is on the node's own disk, from a time without the destination
}

type account struct {
	Name     string
	Disabled bool
	Roles    []struct{ Role string }
}

type listedClient struct {
	Name, Slot string
	Suspended  bool
	OnNodes    bool `json:"on_nodes"`
}

type auditEntry struct {
	Seq                       int
	Hash, Act, Result, Detail string
	Node, Object, Alert       string
	Actor                     struct{ Kind string }
}

func (v *view) row(k *key) (row, bool) {
	if i := slices.IndexFunc(v.rows, func(r row) bool { return r.Key.Fingerprint == k.fingerprint }); i >= 0 {
		return v.rows[i], true
	}
	return row{}, false
}

func (v *view) backup(k *key) savedKey {
	if i := slices.IndexFunc(v.saved, func(s savedKey) bool { return s.Fingerprint == k.fingerprint }); i >= 0 {
		return v.saved[i]
	}
	return savedKey{}
}

func (v *view) listsDestroyed(k *key) bool {
	return slices.ContainsFunc(v.destroyed, func(d lostKey) bool { return d.Key.FP == k.fingerprint })
}

func (v *view) listsVanished(k *key) bool {
	return slices.ContainsFunc(v.vanished, func(l lostKey) bool { return l.Key.FP == k.fingerprint })
}

func (v *view) suspends(name string) bool {
	return slices.ContainsFunc(v.clients, func(c listedClient) bool { return c.Name == name && c.Suspended })
}

// reports reports whether some node has a problem of one of the kinds.
func (v *view) reports(kinds ...string) bool {
	for _, s := range v.statuses {
		if slices.ContainsFunc(s.Problems, func(p problem) bool { return slices.Contains(kinds, p.Kind) }) {
			return true
		}
	}
	return false
}

// observeNodes reads the nodes and their tokens. It fails early while they are not in the state that the steps have put them in.
func (w *world) observeNodes() (*view, error) {
	v := &view{tokens: map[place]token{}, statuses: map[string]status{}, slots: map[string]slotList{}}
	for _, m := range w.running() {
		var s status
		var l slotList
		if err := m.getAll(query{"/status", &s}, query{"/slots", &l}); err != nil {
			return nil, w.broken(notSettled, "%s does not answer: %v", m.name, err)
		}
		v.statuses[m.name] = s
		v.slots[m.name] = l
		if err := w.checkMembers(m, s); err != nil {
			return nil, err
		}
		w.learnClosed(m, l)
	}

	for _, m := range w.running() {
		if err := w.checkSeats(m, v.slots[m.name]); err != nil {
			return nil, err
		}
	}

	for _, m := range w.running() {
		tokens, err := m.readTokens()
		if err != nil {
			return nil, err
		}
		for slot, t := range tokens {
			if m.open(slot) {
				v.tokens[place{m.name, slot}], m.seats[slot].seen = t, t
			}
		}
	}

	return v, nil
}

// observe adds the replicated state, as one node has it.
func (w *world) observe() (*view, error) {
	v, err := w.observeNodes()
	if err != nil {
		return nil, err
	}

	m := w.first()
	if err := m.getAll(query{"/coverage", &v.rows}, query{"/keys/destroyed", &v.destroyed}, query{"/backups/coverage", &v.saved},
		query{"/people", &v.people}, query{"/policies", &v.policies}, query{"/signing-clients", &v.clients},
		query{"/cluster/agreement", &v.agreement}, query{"/escrow", &v.escrow}); err != nil {
		return nil, err
	}

	if w.find(func(k *key) bool { return k.expected() && len(w.holders(k)) == 0 }) != nil {
		out, err := w.run(m, "", "keys", "list", "--show", "vanished", "-o", "json")
		if failed := json.Unmarshal([]byte(out), &v.vanished); failed != nil {
			return nil, fmt.Errorf("keys vanished: %v, %w", err, failed)
		}
	}

	for page := "/audit?limit=40"; ; {
		var entries []auditEntry
		if err := m.get(page, &entries); err != nil {
			return nil, err
		}
		v.audit = append(v.audit, entries...)
		oldest := v.audit[len(v.audit)-1].Seq
		if len(entries) == 0 || oldest <= w.mark.Seq || w.mark.Seq == 0 {
			return v, nil
		}
		page = fmt.Sprintf("/audit?limit=100&before=%d", oldest)
	}
}

type query struct {
	path string
	into any
}

func (m *machine) getAll(queries ...query) error {
	for _, q := range queries {
		if err := m.get(q.path, q.into); err != nil {
			return err
		}
	}
	return nil
}
