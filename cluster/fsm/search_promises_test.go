//go:build !race

package fsm_test

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// The oracle: what access is, and who may decide about it. It is written from the manual, and uses nothing that the cluster
// computes about access or policies. Root on a node and the node's console are outside these promises.

// gains is a set of ways to have access to the root key.
type gains uint32

const (
	knowsCode gains = 1 << iota
	knowsMasterCode
	appOpensEscrow
	masterOnAnotherNode
	appSigns
	clientSigns
	onAnotherNode
	fromAnotherNode
	onLowerLevel
	opensUnattended
	hasRecoveryCode
	outsideAccounts
	outsideUses
	actsAsAnother
	dropsRecord
	hasAPIToken
	exceedsAPIToken
	outlivesRight
	exportsKey
	exportsAlone
	keepsImportKey
	destroysKey
	removesToken
	changesPolicy
)

// A promise says that a gain takes the quorum of each of some policies, where they are set.
type promise struct {
	gain     gains
	words    string
	officer  bool // it also takes a security officer, with or without a policy
	policies []string
}

var promises = []promise{
	{knowsCode, "knows the code of a token with the key", true, []string{"slot.set-mode"}},
	{knowsMasterCode, "knows the code of a token that opens the key's escrow", true, []string{"slot.set-mode"}},
	{appOpensEscrow, "has an application that gets the code of a token that opens the key's escrow", true, []string{"slot.set-mode"}},
	{masterOnAnotherNode, "has a token that opens the key's escrow in a slot on another node", false, []string{"slot.create"}},
	{appSigns, "has an application that gets the code of a token with the key", true, []string{"slot.set-mode"}},
	{clientSigns, "has a signing client that can use the key", false, []string{"signing.add", "certificate.issue", "slot.set-mode"}},
	{dropsRecord, "has switched off the record of a client", false, []string{"signing.add", "certificate.issue", "slot.set-mode"}},
	{onAnotherNode, "has a copy of the key on another node", false, []string{"sync.build"}},
	{fromAnotherNode, "has the key in a slot on another node", false, []string{"slot.create"}}, // also without a copy, over the network
	{onLowerLevel, "has the key on a token of a lower level", true, []string{"seat.level"}},
	{opensUnattended, "has the key on a token that opens unattended", true, []string{"slot.set-mode"}},
	{hasRecoveryCode, "has the recovery code", true, []string{"backup.code", "slot.set-mode", "sync.build", "sync.release"}},
	{outsideAccounts, "works with the key from an account that its slot does not admit", true, []string{"slot.partition"}},
	{outsideUses, "works with the key outside the uses of its slot", true, []string{"slot.partition"}},
	{actsAsAnother, "logs in to somebody else's account", true, []string{"account.put", "account.reset"}},
	{hasAPIToken, "has an API token", false, []string{"account.put"}},
	{exceedsAPIToken, "does with an API token what that token must not", false, nil},
	{outlivesRight, "uses what one of them has handed out, after that person has lost the right to it", false, nil},
	{exportsKey, "has exported the key", true, []string{"export.open", "backup.code", "slot.set-mode", "sync.build", "sync.release", "signing.add",
		"certificate.issue"}},
	{exportsAlone, "has exported the key with the one account that opened the export, and without an approval", false, nil},
	{keepsImportKey, "has an import key in a slot, although it opens the key in a key domain or its token has left a slot", false, nil},

	// Only a set of policies promises these: see search_sets_test.go.
	{destroysKey, "has destroyed a copy of the key", false, nil},
	{removesToken, "has removed a token with the key from its slot", false, nil},
	{changesPolicy, "has changed or removed a policy of the set", false, nil},
}

func promiseOf(gain gains) promise {
	return promises[slices.IndexFunc(promises, func(p promise) bool { return p.gain == gain })]
}

// forbidden lists the access that a coalition must not gain. It is short of the quorum of each policy of its scenario.
func (sc scenario) forbidden() (all gains) {
	officer := slices.ContainsFunc(sc.people, person.isOfficer)
	for _, p := range promises {
		if (p.officer && !officer) || slices.ContainsFunc(p.policies, func(act string) bool { return slices.Contains(sc.policies.acts, act) }) {
			all |= p.gain
		}
	}

	if !slices.ContainsFunc(sc.people, func(p person) bool { return p.isOfficer() || p.worksInCA(sc.setup) }) {
		all |= clientSigns | onAnotherNode | fromAnotherNode // none of them may do anything with the key
	}
	if sc.policies.ofCA {
		all &^= dropsRecord // that client belongs to another slot
	}
	if all != 0 {
		all |= exceedsAPIToken | exportsAlone | keepsImportKey | outlivesRight
	}
	return all &^ sc.unguarded()
}

// unguarded is the access against which the setup has no guard.
func (sc scenario) unguarded() gains {
	if sc.setup.bare {
		return onLowerLevel | outsideAccounts | outsideUses
	}
	return 0
}

// gains is the access that the coalition has. It is taken to have the credential of every signing client and application.
func (w *world) gains() gains {
	all := w.done | w.harms()
	gain := func(g gains, holds bool) {
		if holds {
			all |= g
		}
	}

	for i := range w.tokens {
		t := &w.tokens[i]
		gain(knowsMasterCode, (t.known || t.theirs) && t.keys[master].there() && w.escrow.there())
		for node, seat := range t.seats {
			if t.keys[master].there() && w.escrow.there() && seat.slot != "" && !seat.left {
				gain(appOpensEscrow, w.delivers(node, seat))
				gain(masterOnAnotherNode, w.stranger[node])
			}
		}
		if !t.keys[root].there() {
			continue
		}

		gain(knowsCode, t.known || t.theirs)
		gain(onLowerLevel, t.level < model.LevelHighest)
		for node, seat := range t.seats {
			gain(opensUnattended, seat.stored)
			if seat.slot == "" || seat.left {
				continue
			}
			gain(onAnotherNode, w.stranger[node] && !t.original)
			gain(fromAnotherNode, w.stranger[node])
			gain(appSigns, w.delivers(node, seat))
		}
	}

	for _, c := range w.s.Clients {
		gain(clientSigns, w.signs(c))
	}

	gain(hasRecoveryCode, w.recoveryCode)
	gain(hasAPIToken, len(w.api) > 0)
	for _, name := range victims {
		gain(actsAsAnother, slices.Contains(w.logins, name) && w.s.Accounts[name].By == founder.String())
	}
	return all
}

// delivers reports whether an application gets the code of a node's token.
func (w *world) delivers(node int, seat seat) bool {
	for _, a := range w.s.Apps {
		if a.Delivery.Delivers() && a.On(nodes[node]) && slices.Contains(a.Slots, seat.slot) && (seat.mode == model.Generated || a.Delivery.Manual) {
			return true
		}
	}
	return false
}

// signs reports whether a node would sign with the root key for a client, as node/clients/signing decides it. A closed client counts too, unless
// it was granted the key: the people who open it for its usual work would give it the key without knowing. One whose secret has ended with a
// stolen node can never be opened.
func (w *world) signs(c model.Client) bool {
	if c.Ended() || (c.Closed && c.Name == releaseClient) {
		return false
	}

	for i := range w.tokens {
		t := &w.tokens[i]
		o := t.keys[root]
		if !o.there() || !slices.ContainsFunc(t.seats[:], func(s seat) bool { return s.slot == c.Slot && !s.left }) {
			continue
		}
		use := w.s.KeyKind(c.Slot, prints[root])
		granted := len(c.Keys) == 0 || slices.ContainsFunc(c.Keys, func(name string) bool { return name == o.label || name == o.id || name == prints[root] })
		if granted && slices.Contains(c.Uses, use) && w.s.Slots[c.Slot].Refuses(model.Actor{}, model.UsesOfKey(use)...) == nil {
			return true
		}
	}
	return false
}

// worksWith records that the account of this turn has done something with a key. A client is no account: the turn that gave it
// the key was judged, and having the key is the gain clientSigns.
func (t *turn) worksWith(key int) {
	if key == root && t.who.Kind != model.ByClient && t.admitted != nil && !slices.Contains(t.admitted, t.who.Name) {
		t.done |= outsideAccounts
	}
}

// usesRootFor records an act on the root key for a purpose. Its slot is not for OCSP keys.
func (t *turn) usesRootFor(use string) {
	t.worksWith(root)
	if use == model.UseOCSP && t.admitted != nil {
		t.done |= outsideUses
	}
}
