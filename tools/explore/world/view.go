package world

import (
	"encoding/json"
	"fmt"
	"slices"
)

// A View is what the tokens hold, and what Keyferry says, at about the same time.
type View struct {
	tokens   map[Place]Token   // those that are open
	Statuses map[string]Status // of each node that is running
	Slots    map[string]SlotList

	Rows      []Row
	destroyed []lostKey
	vanished  []lostKey // read only if a key is gone
	Saved     []SavedKey
	Escrow    EscrowList
	People    []Account
	Policies  []Policy
	Clients   []ListedClient
	audit     []AuditEntry // the newest first, down to World.Mark if that is still there
	agreement struct{ Agree bool }
}

type Place struct{ Node, Slot string }

type Status struct {
	Quorum bool
	Leader string
	Nodes  []struct {
		Name, Status   string
		Answers, Voter bool
	}
	Problems []Problem
}

type Problem struct{ Kind, Severity, Subject, Text, Remedy string }

// Alerts returns the problems that are more than notes.
func (s Status) Alerts() []Problem {
	return slices.DeleteFunc(slices.Clone(s.Problems), func(p Problem) bool { return p.Severity == "info" })
}

type SlotList struct {
	Here  []OwnToken
	Slots []ListedSlot
}

type OwnToken struct {
	Label, Mode, Serial, State, Reason string
	Waits, Kept                        bool
	Custodians                         bool   `json:"waits_for_custodians"`
	ClosedBy                           string `json:"closed_by"`
}

type ListedSeat struct {
	State, Receiver, Mode string
	Kept                  bool
	ClosedBy              string `json:"closed_by"`
}

type ListedSlot struct {
	Label    string
	Isolated bool
	Policies map[string]Policy
	Seats    map[string]ListedSeat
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

func (v *View) slot(m *Machine, label string) (ListedSlot, bool) {
	for _, s := range v.Slots[m.Name].Slots {
		if s.Label == label {
			return s, true
		}
	}
	return ListedSlot{}, false
}

// signs reports whether Keyferry lists a key on an open token that has it.
func (v *View) signs(k *Key) bool {
	r, _ := v.Row(k)
	return slices.ContainsFunc(r.Holders, func(node string) bool { return v.tokens[Place{node, k.Slot}].Has(k) })
}

// A Row is a key in the coverage.
type Row struct {
	Key      struct{ Fingerprint, Label, ID string }
	Nodes    map[string]string
	Reasons  map[string]string
	Holders  []string
	Accepted json.RawMessage
}

type lostKey struct{ Key struct{ FP string } }

type SavedKey struct {
	Fingerprint, Status, Cause string
	Backup                     SavedFile
	Ended                      bool `json:"acceptance_ended"`
}

// A SavedFile is the best backup of a key.
type SavedFile struct {
	Node, File string
	Local      bool // it is on the node's own disk, from a time without the destination
}

type Account struct {
	Name     string
	Disabled bool
	Roles    []struct{ Role string }
}

type ListedClient struct {
	Name, Slot string
	Suspended  bool
	OnNodes    bool `json:"on_nodes"`
}

type AuditEntry struct {
	Seq                       int
	Hash, Act, Result, Detail string
	Node, Object, Alert       string
	Actor                     struct{ Kind string }
}

func (v *View) Row(k *Key) (Row, bool) {
	if i := slices.IndexFunc(v.Rows, func(r Row) bool { return r.Key.Fingerprint == k.Fingerprint }); i >= 0 {
		return v.Rows[i], true
	}
	return Row{}, false
}

func (v *View) Backup(k *Key) SavedKey {
	if i := slices.IndexFunc(v.Saved, func(s SavedKey) bool { return s.Fingerprint == k.Fingerprint }); i >= 0 {
		return v.Saved[i]
	}
	return SavedKey{}
}

func (v *View) ListsDestroyed(k *Key) bool {
	return slices.ContainsFunc(v.destroyed, func(d lostKey) bool { return d.Key.FP == k.Fingerprint })
}

func (v *View) listsVanished(k *Key) bool {
	return slices.ContainsFunc(v.vanished, func(l lostKey) bool { return l.Key.FP == k.Fingerprint })
}

func (v *View) suspends(name string) bool {
	return slices.ContainsFunc(v.Clients, func(c ListedClient) bool { return c.Name == name && c.Suspended })
}

// Reports reports whether some node has a problem of one of the kinds.
func (v *View) Reports(kinds ...string) bool {
	for _, s := range v.Statuses {
		if slices.ContainsFunc(s.Problems, func(p Problem) bool { return slices.Contains(kinds, p.Kind) }) {
			return true
		}
	}
	return false
}

// ObserveNodes reads the nodes and their tokens. It fails early while they are not in the state that the steps have put them in.
func (w *World) ObserveNodes() (*View, error) {
	v := &View{tokens: map[Place]Token{}, Statuses: map[string]Status{}, Slots: map[string]SlotList{}}
	for _, m := range w.Running() {
		var s Status
		var l SlotList
		if err := m.GetAll(Query{"/status", &s}, Query{"/slots", &l}); err != nil {
			return nil, w.Broken(NotSettled, "%s does not answer: %v", m.Name, err)
		}
		v.Statuses[m.Name] = s
		v.Slots[m.Name] = l
		if err := w.CheckMembers(m, s); err != nil {
			return nil, err
		}
		w.learnClosed(m, l)
	}

	for _, m := range w.Running() {
		if err := w.checkSeats(m, v.Slots[m.Name]); err != nil {
			return nil, err
		}
	}

	for _, m := range w.Running() {
		tokens, err := m.ReadTokens()
		if err != nil {
			return nil, err
		}
		for slot, t := range tokens {
			if m.Open(slot) {
				v.tokens[Place{m.Name, slot}], m.Seats[slot].Seen = t, t
			}
		}
	}

	return v, nil
}

// observe adds the replicated state, as one node has it.
func (w *World) observe() (*View, error) {
	v, err := w.ObserveNodes()
	if err != nil {
		return nil, err
	}

	m := w.First()
	if err := m.GetAll(Query{"/coverage", &v.Rows}, Query{"/keys/destroyed", &v.destroyed}, Query{"/backups/coverage", &v.Saved},
		Query{"/people", &v.People}, Query{"/policies", &v.Policies}, Query{"/signing-clients", &v.Clients},
		Query{"/cluster/agreement", &v.agreement}, Query{"/escrow", &v.Escrow}); err != nil {
		return nil, err
	}

	if w.Find(func(k *Key) bool { return k.Expected() && len(w.Holders(k)) == 0 }) != nil {
		out, err := w.Run(m, "", "keys", "list", "--show", "vanished", "-o", "json")
		if failed := json.Unmarshal([]byte(out), &v.vanished); failed != nil {
			return nil, fmt.Errorf("keys vanished: %v, %w", err, failed)
		}
	}

	for page := "/audit?limit=40"; ; {
		var entries []AuditEntry
		if err := m.Get(page, &entries); err != nil {
			return nil, err
		}
		v.audit = append(v.audit, entries...)
		oldest := v.audit[len(v.audit)-1].Seq
		if len(entries) == 0 || oldest <= w.Mark.Seq || w.Mark.Seq == 0 {
			return v, nil
		}
		page = fmt.Sprintf("/audit?limit=100&before=%d", oldest)
	}
}

type Query struct {
	Path string
	Into any
}

func (m *Machine) GetAll(queries ...Query) error {
	for _, q := range queries {
		if err := m.Get(q.Path, q.Into); err != nil {
			return err
		}
	}
	return nil
}
