package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// OutsideDomain says why a token neither receives nor creates keys, with the remedy.
func OutsideDomain(slot, node string) string {
	return fmt.Sprintf("the token of %s is not in the key domain of slot %q: "+
		"see why with \"keyferry domains show\", and let it join on that node if it lacks the domain key", node, slot)
}

// Protection says whether the code of a slot with a domain is enough to take a key out of its HSMs.
type Protection struct {
	Protected bool      `json:"protected"`             // each token that has the key is proved to keep it
	Since     time.Time `json:"since,omitzero"`        // when the last of them began to
	Born      bool      `json:"from_creation"`         // it was created with its protection
	Secret    bool      `json:"secret,omitempty"`      // it is a secret key, which no domain protects
	Exposed   []string  `json:"exposed_on,omitempty"`  // nodes on which it is not protected
	Stuck     bool      `json:"not_wrapped,omitempty"` // the HSMs of these nodes do not wrap it for Keyferry
	Unproved  []string  `json:"unproved_on,omitempty"` // nodes whose token is not proved to enforce that
	Files     []string  `json:"files_on,omitempty"`    // nodes whose module keeps it in files, where nothing protects it
}

// ProtectionOf returns the protection of a key, or nil if the slot has no domain, or the key is neither extractable nor was
// sealed with its protection.
func ProtectionOf(s *state.State, label, fingerprint string) *Protection {
	slot := s.Slots[label]
	p := Protection{Born: true}
	copies := 0
	if slot.Domain.ID == "" {
		return nil
	}

	for _, node := range slices.Sorted(maps.Keys(s.Keys[label])) {
		h, has := s.Keys[label][node].List().Lookup(fingerprint)
		// A sensitive key that is not extractable cannot be taken with or without a domain.
		if !has || (!h.Extractable && h.Sensitive && !h.Protected) {
			continue
		}

		copies++
		p.Secret = h.Class == model.SecretKey
		switch {
		case !h.Protected:
			why := ObstacleCode(h.Obstacle)
			// Stuck must hold for every exposed copy, so the first one starts it.
			p.Stuck = (p.Stuck || len(p.Exposed) == 0) && h.Sensitive && (why == ObstacleType || why == ObstacleWithheld)
			p.Exposed = append(p.Exposed, node)
		case h.Extractable && slot.OutsideDomain(node):
			p.Unproved = append(p.Unproved, node)
		case slot.Seats[node].Software:
			p.Files = append(p.Files, node)
		}

		p.Since = Latest(p.Since, h.ProtectedSince)
		p.Born = p.Born && h.Born
	}

	if copies == 0 {
		return nil
	}
	if p.Protected = len(p.Exposed)+len(p.Unproved) == 0; !p.Protected {
		p.Since = time.Time{}
		p.Born = false
	}
	return &p
}

// Words describes the protection in sentences.
func (p Protection) Words() string {
	switch {
	case p.Secret:
		return "Not protected: a key domain protects only private keys. Anyone with the slot's authentication code can take a copy."
	case p.Stuck:
		return fmt.Sprintf("Not protected on %s: the HSM does not wrap this key for Keyferry, so it can neither be copied nor join the domain. "+
			"That does not prove that the slot's authentication code cannot take it in another way.", ListOf(p.Exposed))
	case len(p.Exposed) > 0:
		return fmt.Sprintf("Not protected on %s: anyone with the slot's authentication code there can take a copy.", ListOf(p.Exposed))
	case len(p.Unproved) > 0:
		return fmt.Sprintf("Not verified: the token on %s is not in the key domain.", ListOf(p.Unproved))
	}

	words := []string{"Protected since its creation: the slot's authentication code can use the key, but cannot take it."}
	if !p.Born {
		words = []string{fmt.Sprintf("Protected since %s: "+
			"the slot's authentication code can use the key, but can no longer take it.", p.Since.UTC().Format("2006-01-02 15:04 UTC")),
			"It could have been copied before."}
	}

	if len(p.Files) > 0 {
		words = append(words, fmt.Sprintf("On %s the HSM is software, so this does not hold for anyone who can read its files.", ListOf(p.Files)))
	}
	return strings.Join(words, " ")
}
