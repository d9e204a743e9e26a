package issuing

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// The first list that Keyferry signs replaces those of other programs. If it lacked their entries, revoked certificates would be valid again.

// beganHere reports whether a CA key is known to have signed no list elsewhere: Keyferry has created it, and no program has got it.
func beganHere(s *state.State, fingerprint string) bool {
	s = s.Whole()
	created := slices.IndexFunc(s.Audit, func(e model.Entry) bool {
		return e.Act == commands.ActKeyCreate && e.Result == model.Done && e.Detail == acts.KeyCreated(fingerprint) && e.Actor.Kind != model.ByClient
	})
	return created >= 0 && !servesPrograms(s, fingerprint) && !servedPrograms(s, fingerprint, s.Audit[created:])
}

// servedPrograms reports whether the entries remove a program that may have used a key, as when Keyferry takes over from a CA program. The
// entry for an application does not name its slots.
func servedPrograms(s *state.State, fingerprint string, entries []model.Entry) bool {
	has := func(slot string) bool { return s.ListsKey(slot, fingerprint) }
	clientRemoved := new(commands.RevokeClient).Kind()
	appRemoved := new(commands.RemoveApp).Kind()

	return slices.ContainsFunc(entries, func(e model.Entry) bool {
		if e.Result != model.Done {
			return false
		}
		if e.Act == clientRemoved {
			return !e.Scoped || slices.ContainsFunc(e.Slots.Items(), has)
		}
		return e.Act == appRemoved
	})
}

// servesPrograms reports whether a key was exported, or is in a slot with a client or an application.
func servesPrograms(s *state.State, fingerprint string) bool {
	has := func(slot string) bool { return s.ListsKey(slot, fingerprint) }
	for _, client := range s.Clients {
		if has(client.Slot) {
			return true
		}
	}
	for _, app := range s.Apps {
		if slices.ContainsFunc(app.Slots, has) {
			return true
		}
	}
	for _, e := range s.Exported {
		if e.Key == fingerprint {
			return true
		}
	}
	return false
}

// checkFirstList does the job of State.Unconfirmed for a first list during an upgrade, when no confirmation can be recorded yet.
func checkFirstList(s *state.State, l model.CRL) error {
	if len(l.Current.DER) > 0 || s.Protocol() >= model.ProtocolCRLDefaults || beganHere(s, l.Key) {
		return nil
	}
	return acts.Refuse(`this key may have signed CRLs elsewhere: import the last one ("keyferry keys crl import"), ` +
		"or upgrade all nodes and confirm that there is none")
}
