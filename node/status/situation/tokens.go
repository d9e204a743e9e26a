package situation

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/words"
)

// A Token is a node's part of a slot. For other nodes, its View has only what the replicated state says.
type Token struct {
	slots.View
	Online  bool // if not, its State is the last one that was reported
	Resting bool // it is closed on purpose; see MeantClosed
}

// Tokens holds the tokens of one slot, ordered by node.
type Tokens []Token

// SlotLabels returns the slots of the cluster in order, with those of this node that the cluster does not know yet.
func (v *Situation) SlotLabels() []string {
	labels := slices.Collect(maps.Keys(v.State.Slots))
	for _, here := range v.Slots {
		labels = append(labels, here.Label)
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}

// Tokens returns the tokens of a slot. For this node, it uses the local state, which is newer.
func (v *Situation) Tokens(label string) (list Tokens) {
	if i := slices.IndexFunc(v.Slots, func(s slots.View) bool { return s.Label == label }); i >= 0 {
		list = append(list, v.newToken(v.Slots[i], true))
	}

	for name, s := range v.State.Slots[label].Seats {
		if name == v.Node {
			continue
		}
		t := slots.SeatView(s)
		held := v.State.Keys[label][name]
		t.Label = label
		t.Node = name
		t.Keys = held.List().Len()
		t.Loose = held.Loose
		t.Listed = held.Reported
		list = append(list, v.newToken(t, v.Seen[name].Answers))
	}

	slices.SortFunc(list, func(a, b Token) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

func (v *Situation) newToken(s slots.View, online bool) Token {
	return Token{View: s, Online: online, Resting: v.MeantClosed(s.Label, s.Mode, s.State, s.CodeFacts)}
}

// Active reports whether the slot is known to be active on the node.
func (t Token) Active() bool { return t.Online && t.State == model.Active }

// NeedsCode reports whether a user can activate the token with its code.
func (t Token) NeedsCode() bool {
	return t.Online && t.State == model.Down && t.Mode == model.Manual
}

// NeedsCustodians reports whether its custodians can activate it.
func (t Token) NeedsCustodians() bool {
	return t.Online && t.State == model.Down && t.Mode == model.Shared
}

// Generated reports whether only the node knows the code.
func (t Token) Generated() bool { return t.Mode == model.Generated }

// Stored reports whether the node stores the code.
func (t Token) Stored() bool { return t.Generated() || t.Kept }

// StoredCodeWorks reports whether the node can change the code without a user entering the current one.
func (t Token) StoredCodeWorks() bool {
	return t.Stored() && t.State == model.Active && !t.CodeRefused
}

// Mark returns the state of the token.
func (t Token) Mark() words.Mark {
	switch {
	case !t.Online:
		return words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Unknown"}
	case t.Resting:
		return words.RestingMark()
	case t.Active() && t.CodeRefused:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Active until restart"}
	}
	return words.SeatMark(t.State, t.Mode)
}

// Where returns the tokens for which f is true.
func (l Tokens) Where(f func(Token) bool) Tokens {
	return slices.DeleteFunc(slices.Clone(l), func(t Token) bool { return !f(t) })
}

// On returns the token of a node, or nil.
func (l Tokens) On(node string) *Token {
	if i := slices.IndexFunc(l, func(t Token) bool { return t.Node == node }); i >= 0 {
		return &l[i]
	}
	return nil
}

// Nodes returns the names of their nodes.
func (l Tokens) Nodes() (names SomeNodes) {
	for _, t := range l {
		names = append(names, t.Node)
	}
	return names
}

// In returns the tokens in an authentication mode.
func (l Tokens) In(mode string) Tokens {
	return l.Where(func(t Token) bool { return t.AuthMode() == mode })
}

// SomeNodes holds node names. It prints them if they are few, and their count otherwise.
type SomeNodes []string

func (n SomeNodes) String() string {
	if len(n) > maxNamed {
		return words.Plural(len(n), "node")
	}
	return words.And(n)
}

// A TokenGroup holds the nodes whose tokens have the same Value.
type TokenGroup[T comparable] struct {
	Value T
	Nodes SomeNodes
}

func groupTokens[T comparable](l Tokens, by func(Token) T) (groups []TokenGroup[T]) {
	for _, t := range l {
		value := by(t)
		i := slices.IndexFunc(groups, func(g TokenGroup[T]) bool { return g.Value == value })
		if i < 0 {
			i = len(groups)
			groups = append(groups, TokenGroup[T]{Value: value})
		}
		groups[i].Nodes = append(groups[i].Nodes, t.Node)
	}
	return groups
}

// States groups the nodes by the Mark of their token.
func (l Tokens) States() []TokenGroup[words.Mark] {
	groups := groupTokens(l, Token.Mark)
	slices.SortStableFunc(groups, func(a, b TokenGroup[words.Mark]) int { return strings.Compare(a.Value.Word, b.Value.Word) })
	return groups
}

// Modes groups the nodes by the AuthMode of their token.
func (l Tokens) Modes() []TokenGroup[string] { return groupTokens(l, Token.AuthMode) }

// Unguarded returns the nodes that activate the slot automatically, although other nodes need users to do so.
func (l Tokens) Unguarded() SomeNodes {
	if stored := l.Where(Token.Stored); len(stored) < len(l) {
		return stored.Nodes()
	}
	return nil
}
