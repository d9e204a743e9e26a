package situation

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/exposure"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

var (
	outsideDomain = define(Kind{Code: "outside_domain", severity: Warn,
		Says:   "The token of {node} is not in the key domain of slot {subject}.",
		plural: "Tokens of {nodes} are not in the key domains of {subjects}.",
		remedy: "Outside the domain, the token neither gets nor creates private keys. If it lacks the domain key, let it join: " +
			"on the slot’s page, or with keyferry domains join on {node}. If it fails a test, remove the cause; the node then tests it again."})
	domainLocked = define(Kind{Code: "domain_locked", severity: Bad, Plain: true,
		Says:   "Only the previous recovery code or smart cards open the key domain of slot {subject}.",
		plural: "Only the previous recovery code or smart cards open the key domains of {subjects}.",
		remedy: "Keep them: without them or a spare code, its keys can no longer be restored, or copied to a new token. " +
			"Run keyferry domains relock on the node on which they were replaced. If they are lost, add --spare and enter the domain’s spare code."})
	domainWithoutSpare = define(Kind{Code: "domain_without_spare", severity: Info, Plain: true,
		Says:   "No spare code opens the key domain of slot {subject}.",
		plural: "No spare code opens the key domains of {subjects}.",
		remedy: "If the recovery code is lost, its keys reach no new backup or token. Create a spare code on the domain’s page, or with keyferry domains spare."})
	keysExposed = define(Kind{Code: "keys_exposed", severity: Warn, Plain: true,
		Says:   "The key domain of slot {subject} does not protect all private keys on {node}.",
		plural: "The key domains of {subjects} do not protect all private keys on {nodes}.",
		remedy: "The node protects new keys within seconds. If this stays, its log names the key: replace it with one that has CKA_WRAP_WITH_TRUSTED."})

	codeTakesCAKeys = define(Kind{Code: "code_takes_ca_keys", severity: Info, Plain: true,
		Says:   "The people or programs that have the authentication code of slot {subject} can take its CA keys.",
		plural: "The people or programs that have the authentication codes of {subjects} can take their CA keys.",
		remedy: "Give the slot a key domain: on its page, or with keyferry domains create. If its HSMs cannot keep one, " +
			"keyferry slots sync --non-extractable protects the keys, but later nodes then get them only from a backup."})
)

// domainProblems reports the tokens and keys that a key domain does not protect, and domains that cannot be restored.
func (v *Situation) domainProblems() (list []Problem) {
	for _, label := range v.State.Labels() {
		if v.State.Labeled(label).Domain.ID == "" {
			if codeTakesCAKey(v.State, label) {
				list = append(list, knownCodeProblem(v.State, label))
			}
			continue
		}

		d := domains.ViewOf(v.State, label)
		path := paths.Domain(label)
		if !d.Opens {
			list = append(list, domainLocked.problem("", label).withLink(path, "Relock domain"))
		}
		if d.Opens && d.Spare == nil && !d.RecoverySpare && len(d.Tokens) > 0 {
			list = append(list, domainWithoutSpare.problem("", label).withLink(path+"#spare", "Create spare code"))
		}

		for _, t := range d.Tokens {
			switch {
			case v.State.Slots[label].Seats[t.Node].Waits: // its admission comes first
			case !t.Joined:
				list = append(list, outsideDomain.problem(t.Node, label).withLink(path, "Show domain").
					withText("The token of %s is not in the key domain of slot %s: %s.", t.Node, label, t.Problem))
			case t.Exposed > 0:
				list = append(list, keysExposed.problem(t.Node, label).withLink(path, "Show domain").
					withText("The key domain of slot %s does not protect %s on %s.", label, words.Plural(t.Exposed, "private key"), t.Node))
			}
		}
	}

	return list
}

// knownCodeProblem offers a key domain, unless the slot has a token on which that is known to fail, or makes its keys non-extractable instead.
func knownCodeProblem(s *state.State, label string) Problem {
	p := codeTakesCAKeys.problem("", label)
	if advice := exposure.AdviceWithoutDomain(s.Slots[label]); advice != "" {
		return p.withLink(paths.Slot(label), "Show slot").withRemedy(advice)
	}
	if s.Slots[label].Sync.SealsKeyPairs() {
		return p.withLink(paths.Slot(label), "Show slot").withRemedy(exposure.AdviceWhileSealing)
	}
	if advice := exposure.AdviceOnTypes(s.Slots[label]); advice != "" {
		p = p.withRemedy(advice + " Or give it a key domain.")
	}
	return p.withLink(paths.Domain(label), "Create key domain")
}

// codeTakesCAKey reports whether a slot without a key domain has an extractable CA key in a token whose code a person or program knows.
// Both repairs need a recovery code, whose absence has an alert of its own.
func codeTakesCAKey(s *state.State, label string) bool {
	if len(s.Backup.KeyLock()) == 0 {
		return false
	}

	return slices.ContainsFunc(exposure.Unprotected(s, label), func(node string) bool { return exposure.HasExtractableCAKey(s, label, node) })
}
