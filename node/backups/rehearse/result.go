package rehearse

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// A Result says what a rehearsal has restored, and how to erase it from one node.
type Result struct {
	Started time.Time `json:"started"`
	From    string    `json:"from"`    // the node that created the restored backup
	Created time.Time `json:"created"` // when it did
	Keys    []Key     `json:"keys"`    // those of the real cluster, the missing ones first
	Missing int       `json:"missing"` // the number of keys that are not restored
	Nodes   []string  `json:"nodes"`   // the nodes of the rehearsal, each of which has to be erased
	Erasure Erasure   `json:"erasure"` // of the node that answers
}

// A Key is the result for one key of the real cluster.
type Key struct {
	Slot        string   `json:"slot"`
	Label       string   `json:"label"`
	Fingerprint string   `json:"fingerprint"`
	Restored    bool     `json:"restored"`          // it is on a token, and has passed a test operation there
	Nodes       []string `json:"nodes,omitempty"`   // the nodes that have it
	Problem     string   `json:"problem,omitempty"` // why it is not restored
}

// An Erasure says how to remove a rehearsal from a node.
type Erasure struct {
	Node     string   `json:"node"`
	Commands []string `json:"commands"` // the lines of one shell command, for root on that node
	Tokens   []Token  `json:"tokens"`   // those that are left to delete with the tools of their HSMs
}

// A Token is one that the rehearsal uses on a node.
type Token struct {
	Slot   string `json:"slot,omitempty"` // empty for the admin token
	Module string `json:"module"`
	Serial string `json:"serial"`
}

// TokensOn returns the tokens that a node of a rehearsal has or had in slots.
func (r *Real) TokensOn(s *state.State, node string) (tokens []Token) {
	for _, label := range s.Labels() {
		slot := s.Labeled(label)
		seat, seated := slot.Seats[node]
		if seated {
			tokens = append(tokens, Token{Slot: label, Module: seat.Module, Serial: seat.Serial})
		}

		for _, removed := range slot.Removed.Tokens {
			listed := slices.ContainsFunc(tokens, func(t Token) bool { return t.Serial == removed.Serial })
			if removed.Node == node && removed.Serial != "" && !listed && !slices.Contains(r.Tokens, removed.Serial) {
				tokens = append(tokens, Token{Slot: label, Module: removed.Module, Serial: removed.Serial})
			}
		}
	}
	return tokens
}

// Erase returns how to erase a node. softHSMs has the configuration file of each SoftHSM module by its name, or "" for the default file.
//
// The commands begin with a test, because a real node may have the same name and data directory.
func Erase(node, dataDir string, tokens []Token, softHSMs map[string]string) Erasure {
	e := Erasure{Node: node, Tokens: []Token{}, Commands: []string{"keyferry status | grep -q '^Rehearsal' &&", "systemctl disable --now keyferry &&"}}
	for _, t := range tokens {
		conf, soft := softHSMs[t.Module]
		if !soft {
			e.Tokens = append(e.Tokens, t)
			continue
		}

		command := "softhsm2-util --delete-token --serial " + text.ShellWord(t.Serial) + " &&"
		if conf != "" {
			command = "SOFTHSM2_CONF=" + text.ShellWord(conf) + " " + command
		}
		e.Commands = append(e.Commands, command)
	}

	e.Commands = append(e.Commands, "rm -rf "+text.ShellWord(dataDir))
	return e
}
