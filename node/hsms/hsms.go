// Package hsms lists the HSMs of all nodes: their models, whether their slots are connected, and the next step for each.
package hsms

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// An Overview lists the HSMs of all nodes.
type Overview struct {
	Slots     int   `json:"slots"` // one for each node that has a token in the slot
	Connected int   `json:"connected"`
	Open      int   `json:"open"`
	HSMs      []HSM `json:"hsms"`
}

// Text returns the counts in words. It speaks of tokens, because a slot has one on each of its nodes.
func (o Overview) Text() string {
	return fmt.Sprintf("%d of %s connected, %d active", o.Connected, text.Plural(o.Slots, "token"), o.Open)
}

// An HSM is the device behind one PKCS#11 module of a node.
type HSM struct {
	Node         string    `json:"node"`
	Module       string    `json:"module"`
	Nickname     string    `json:"nickname,omitempty"`
	Library      string    `json:"library,omitempty"` // its path; older versions do not report it
	Version      string    `json:"version,omitempty"` // the version of the library
	Manufacturer string    `json:"manufacturer,omitempty"`
	Model        string    `json:"model,omitempty"`
	Firmware     string    `json:"firmware,omitempty"`
	Up           bool      `json:"up"` // the node is online, and its module works
	Problem      string    `json:"problem,omitempty"`
	Disabled     bool      `json:"disabled,omitempty"` // an administrator has disabled the module
	Told         time.Time `json:"told,omitzero"`      // when the node last reported its HSMs; zero if never
	Offline      bool      `json:"offline,omitempty"`  // the node is offline
	Next         *Next     `json:"next,omitempty"`
	Tokens       []Token   `json:"tokens"`
}

// Needs reports whether an HSM or one of its tokens needs an operator's attention.
func (h HSM) Needs() bool {
	return h.Next != nil || slices.ContainsFunc(h.Tokens, func(t Token) bool { return t.Next != nil })
}

// A Token is a token of an HSM that is in use, or could be used for a slot.
type Token struct {
	Serial    string `json:"serial"`
	Label     string `json:"label,omitempty"`
	Slot      string `json:"slot,omitempty"`  // the slot that it belongs to
	Admin     bool   `json:"admin,omitempty"` // it has the keys of the node itself
	Connected bool   `json:"connected"`
	Open      bool   `json:"open"`
	Untested  bool   `json:"untested,omitempty"` // it is open, and there is no result of a self-test
	Task      *Task  `json:"task,omitempty"`
	Next      *Next  `json:"next,omitempty"`

	// One module can show tokens of different devices. One that is not connected is described as it was last seen.
	// Older versions do not report these fields.
	Manufacturer string `json:"manufacturer,omitempty"`
	Model        string `json:"model,omitempty"`
	Firmware     string `json:"firmware,omitempty"`
}

// A Task is a certificate that a key in a slot waits for.
type Task struct {
	Label string `json:"label"`
	Key   string `json:"key"` // its fingerprint
	Renew bool   `json:"renew,omitempty"`
}

// Next is the next step for an operator.
type Next struct {
	Do   string `json:"do"`
	Text string `json:"text"`
}

// Values of Next.Do.
const (
	StartNode   = "start-node"
	CheckModule = "check-module"
	Enable      = "enable"
	SelfTest    = "self-test"
	Insert      = "insert"
	EnterCode   = "enter-code"
	Custodians  = "custodians"
	MendCode    = "mend-code"
	Admit       = "admit"
	Mend        = "mend"
	Certify     = "certify"
	Renew       = "renew"
	TakeToken   = "take-token"
)

var texts = map[string]string{
	StartNode:   "Check that the node is running",
	CheckModule: "Check the device and its library",
	Enable:      "Enable the module",
	SelfTest:    "Run the self-test",
	Insert:      "Insert the device",
	EnterCode:   "Enter the authentication code",
	Custodians:  "Ask the custodians to activate it",
	MendCode:    "Enter the current code",
	Admit:       "Admit the token to the slot",
	Mend:        "Find out what is wrong",
	Certify:     "Complete the certificate",
	Renew:       "Renew the certificate",
	TakeToken:   "Take into a slot",
}

func next(do string) *Next { return &Next{do, texts[do]} }

// A Report is a node's description of its HSMs.
type Report struct {
	Node string    `json:"node"`
	Time time.Time `json:"time"`
	HSMs []HSM     `json:"hsms"`
}

// list combines the reports of the nodes with the cluster's records of their slots.
func list(s *state.State, reports map[string]Report, answers func(node string) bool) Overview {
	o := Overview{HSMs: []HSM{}}
	asked := map[Task]bool{} // the certificate of a key is one task, on however many nodes the key is
	for _, node := range slices.Sorted(maps.Keys(s.Nodes)) {
		online := answers(node)
		told := reports[node].Time
		hsms := slices.Clone(reports[node].HSMs)
		for i := range hsms {
			hsms[i].Tokens = slices.DeleteFunc(slices.Clone(hsms[i].Tokens), func(t Token) bool { return t.Slot != "" && !inSlot(s, node, hsms[i].Module, t) })
		}

		for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
			seat, has := s.Slots[label].Seats[node]
			if !has {
				continue
			}

			// A working token may be missing from the report: it is newer, or the node has not reported yet.
			unreported := !told.After(seat.Since) && seat.State != model.Broken
			i := slices.IndexFunc(hsms, func(h HSM) bool { return h.Module == seat.Module })
			if i < 0 {
				i = len(hsms)
				hsms = append(hsms, HSM{Module: seat.Module, Up: unreported})
			}

			h := &hsms[i]
			j := slices.IndexFunc(h.Tokens, func(t Token) bool { return t.Serial == seat.Serial })
			if j < 0 {
				j = len(h.Tokens)
				h.Tokens = append(h.Tokens, Token{Serial: seat.Serial})
			}

			t := &h.Tokens[j]
			t.Slot = label
			t.Connected = (t.Connected || unreported) && h.Up && online
			t.Open = t.Connected && seat.State == model.Active
			t.Next = nextStep(seat, *t, h.Up && online)
			if t.Task != nil && t.Next == nil && !asked[*t.Task] {
				asked[*t.Task] = true
				t.Next = next(map[bool]string{true: Renew, false: Certify}[t.Task.Renew])
			}

			o.Slots++
			o.Connected += count(t.Connected)
			o.Open += count(t.Open)
		}

		for i := range hsms {
			hsms[i].complete(node, told, online)
		}

		o.HSMs = append(o.HSMs, hsms...)
	}

	return o
}

// complete adds the state of its node to an HSM, and the next steps that do not concern a slot. It also sorts the tokens.
func (h *HSM) complete(node string, told time.Time, online bool) {
	h.Node = node
	h.Told = told
	h.Offline = !online
	h.Up = h.Up && online

	switch {
	case !online:
		h.Problem = ""
		h.Next = next(StartNode)
	case h.Disabled && len(h.Tokens) == 0: // on purpose, and no slot uses it
	case h.Disabled:
		h.Next = next(Enable)
	case !h.Up:
		h.Next = next(CheckModule)
	}

	for j := range h.Tokens {
		t := &h.Tokens[j]
		t.Connected = t.Connected && h.Up
		if t.Connected && t.Slot == "" && !t.Admin {
			t.Next = next(TakeToken)
		}
		t.Open = t.Open && t.Connected
	}

	slices.SortStableFunc(h.Tokens, func(a, b Token) int {
		return cmp.Or(
			count(b.Admin)-count(a.Admin),
			count(a.Slot == "")-count(b.Slot == ""),
			cmp.Compare(a.Slot, b.Slot),
			cmp.Compare(a.Label, b.Label),
		)
	})
}

// inSlot reports whether a token is still the one of its slot.
func inSlot(s *state.State, node, module string, t Token) bool {
	seat, has := s.Slots[t.Slot].Seats[node]
	return has && seat.Module == module && seat.Serial == t.Serial
}

// nextStep returns the next step for a slot on a node, or nil if there is none or its HSM is down.
func nextStep(seat model.Seat, t Token, up bool) *Next {
	switch {
	case !up:
		return nil
	case !t.Connected:
		return next(Insert)
	case seat.CodeRefused:
		return next(MendCode)
	case seat.State == model.Down && seat.Mode == model.Shared:
		return next(Custodians)
	case seat.State == model.Down && seat.Mode == model.Manual:
		return next(EnterCode)
	case seat.State == model.Broken:
		return next(Mend)
	case seat.Waits:
		return next(Admit)
	case t.Open && t.Untested:
		return next(SelfTest)
	}

	return nil
}

func count(is bool) int {
	if is {
		return 1
	}
	return 0
}

// Conceal is for access.Filter. A token that has left a slot still has its label.
func (t Token) Conceal(h access.Hidden) (Token, bool) { return t, !h.Slot(cmp.Or(t.Slot, t.Label)) }
