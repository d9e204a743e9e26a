// This file has the request for a new slot as people make it, and the defaults that follow from the request and the state alone.

package slots

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/presets"
)

// A Request asks for a slot, or for a further token of one. The settings that it leaves out get safe defaults.
type Request struct {
	NewSlot

	// For says what a new slot is for: root-ca, online-ca, servers or escrow. That implies the mode, the synchronization, the allowed
	// purposes and the key domain, unless the request has them.
	For string `json:"for,omitempty"`

	// Nodes are the nodes that get a token, including the one that is called. A new slot is on all nodes by default, except in an
	// offline cluster, and for an existing token without "for". A node that lacks an existing slot adds only itself.
	Nodes []string `json:"nodes,omitempty"`

	// OnlyHere creates only the token of the called node, because the caller asks the other nodes itself.
	OnlyHere bool `json:"only_here,omitempty"`

	// WithDomain says whether the slot gets a key domain, in which its code can use private keys but not take them. By default, a new
	// slot for a CA gets one, and so does one in manual mode that allows CA keys. If that is not possible, the request is refused.
	WithDomain *bool `json:"domain,omitempty"`

	// NonExtractable makes each key of a new slot non-extractable once it is copied and backed up. It replaces the default key domain.
	NonExtractable bool `json:"non_extractable,omitempty"`

	// NoBackup says that the keys of a new slot need no backup. Without it, the cluster must have a recovery code.
	NoBackup bool `json:"no_backup,omitempty"`
}

// WantsDomain reports whether a new slot gets a key domain. The mode and the allowed purposes must be the final ones.
func (r Request) WantsDomain() bool {
	preset, _ := presets.Named(r.For)
	switch {
	case r.WithDomain != nil:
		return *r.WithDomain
	case r.NonExtractable, r.Serial != "": // an existing token gets a domain afterwards, with its SO PIN
		return false
	}
	return preset.Domain || (r.Mode == model.Manual && allowsCAKeys(r.Uses))
}

// DeclinesDomain reports whether the request says that the slot does without a key domain.
func (r Request) DeclinesDomain() bool { return r.WithDomain != nil && !*r.WithDomain }

// PresetWantsDomain reports whether the preset implies a key domain, and the request has not decided that itself.
func (r Request) PresetWantsDomain() bool {
	preset, _ := presets.Named(r.For)
	return preset.Domain && r.WithDomain == nil && r.WantsDomain()
}

// allowsCAKeys reports whether CA keys can get into a slot with some allowed purposes. A slot without a list allows them.
func allowsCAKeys(uses []string) bool {
	return len(uses) == 0 || slices.Contains(uses, model.UseNewCA) || slices.Contains(uses, model.UseCA)
}

// UsualNodes returns the nodes of a request to the node me that names none. isNew is Return.New.
func (r Request) UsualNodes(s *state.State, me string, isNew bool) []string {
	// Programs may rely on where the keys of an existing token are. The machines of an offline cluster rarely run together.
	staysHere := (r.Serial != "" && r.For == "") || s.Settings.Offline
	if staysHere || (!isNew && !isUnfinished(s, r.Label, me)) {
		return []string{me}
	}
	return slices.Sorted(maps.Keys(s.Nodes))
}

// isUnfinished reports whether the node me has a slot that others lack, and that has no keys yet. Once it has keys, a repeated request
// must not send them to a node that was left out on purpose.
func isUnfinished(s *state.State, label, me string) bool {
	seats := s.Slots[label].Seats
	if _, has := seats[me]; !has || len(seats) == len(s.Nodes) {
		return false
	}

	for node := range seats {
		if s.Keys[label][node].List().Len() > 0 {
			return false
		}
	}
	return true
}
