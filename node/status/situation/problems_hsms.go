package situation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

var (
	showHSMs      = link{"/hsm", "Show HSMs"}
	moduleStopped = define(Kind{Code: "module_down", severity: Bad, Local: true, link: showHSMs,
		Says:   "The PKCS#11 module {subject} is not running on {node}.",
		plural: "PKCS#11 modules are not running on {nodes}."})
	adminClosed = define(Kind{Code: "admin_token_closed", severity: Bad, Plain: true, Local: true, link: showHSMs, visible: adminOpen,
		Says:   "The admin token of {node} is closed.",
		plural: "The admin tokens of {nodes} are closed.",
		causes: onSameNode(moduleStopped)})
	swapping = define(Kind{Code: "swap", severity: Warn, Local: true, link: showHSMs,
		Says:   "Authentication codes in the memory of {node} may be written to disk by swapping.",
		plural: "Authentication codes in the memory of {nodes} may be written to disk by swapping.",
		remedy: "Allow the daemon to lock its memory, or turn swap off. Then restart the daemon."})
	tlsExpires = define(Kind{Code: "tls_certificate_expires", severity: Warn, Plain: true, Local: true, link: showHSMs, visible: adminOpen,
		Says:   "The TLS certificate of {node} expires soon or has expired.",
		plural: "The TLS certificates of {nodes} expire soon or have expired.",
		remedy: "The node renews it automatically as soon as its admin token is active.",
		causes: onSameNode(adminClosed)})
)

// tlsWarning is the remaining lifetime below which the TLS certificate is reported. A node renews it 20 days before it expires.
const tlsWarning = 10 * 24 * time.Hour

func (v *Situation) tokenProblems() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.Modules)) {
		if m := v.Modules[name]; !m.Up {
			p := moduleStopped.problem(v.Node, name).
				withText("The PKCS#11 module %s has not responded on %s since the daemon started %s.", name, v.Node, v.relative(m.Since))
			if m.Err != nil {
				p = p.withText("The PKCS#11 module %s is not running on %s: %s", name, v.Node, m.Err.Error()+".")
			}
			list = append(list, p.addRemedy("Keyferry restarts it automatically. "+
				"If that fails, check that the device is connected and its library is installed. The node's log has details."))
		}
	}

	switch allModulesUp := len(list) == 0; { // so far, list has only the modules that are down
	case v.AdminRefused != nil:
		list = append(list, adminClosed.problem(v.Node, "").
			withText("The admin token of %s rejects the authentication code that the node has stored, so the node cannot sign.", v.Node).
			addRemedy("Another program has changed its authentication code, or the token is locked. Run keyferry hsm admin-code %s and enter the current code, "+
				"or unlock the token and add --stored.", v.here()).
			addRemedy("If nobody knows the authentication code, or the token was initialized again, %s", v.rejoin()))
	case !v.AdminOpen && errors.Is(v.AdminTrouble, hsm.NoToken):
		list = append(list, adminClosed.problem(v.Node, "").withText("The HSM of %s does not show the admin token, so the node cannot sign.", v.Node).
			addRemedy("Check that the right HSM is connected: the node then activates the token automatically.").
			addRemedy("If the HSM was replaced, %s", v.rejoin()))
	case errors.Is(v.AdminTrouble, node.ErrOtherIdentity):
		list = append(list, adminClosed.problem(v.Node, "").withText("The admin token of %s lacks the node’s identity key, so the node cannot sign.", v.Node).
			addRemedy("The token was emptied, or returned to an older state. If you have a current backup of it, restore that.").
			addRemedy("Otherwise %s", v.rejoin()))
	case !v.AdminOpen && allModulesUp:
		list = append(list, adminClosed.problem(v.Node, "").withText("The admin token of %s is closed, so the node cannot sign.", v.Node).
			addRemedy("The node tries again every minute. Until it succeeds, packages cannot be created or imported %s.", v.here()))
	}

	if v.Swappable != "" {
		list = append(list, swapping.problem(v.Node, "").
			withText("Authentication codes in the memory of %s may be written to disk by swapping: %s", v.Node, v.Swappable+"."))
	}
	if ends := v.CertificateEnds; !ends.IsZero() && ends.Sub(v.Now) < tlsWarning {
		list = append(list, tlsExpires.problem(v.Node, "").withText("The TLS certificate of %s expires %s.", v.Node, v.relative(ends)).
			addRemedy("After it has expired, the other nodes refuse connections from %s.", v.thisNode()))
	}
	return append(list, v.nodeKeyProblems()...)
}

func adminOpen(v *Situation, _ Identity) bool { return v.AdminOpen }

// rejoin is the last resort for a node that has lost its identity key.
func (v *Situation) rejoin() phrase {
	return phrasef("remove %s from the cluster and let it join again. First read “Replace the HSM of a node” in the guides.", v.thisNode())
}

var selfTestUnfinished = define(Kind{Code: "self_test_unfinished", severity: Warn, Local: true, visible: slotOpen,
	Says:   "The self-test of slot {subject} on {node} does not end, so no keys are copied to or from its token.",
	remedy: "The node tries again every minute. Check that the HSM is connected, and has room for a few test keys."})

func (v *Situation) selfTestProblems() (list []Problem) {
	for _, s := range v.Slots {
		if why := v.Unfinished[s.Label]; why != "" && v.State.Slots[s.Label].Seats[v.Node].Sends == coverage.Untested {
			list = append(list, selfTestUnfinished.problem(v.Node, s.Label).withLink(paths.SlotToken(s.Label)+"#test", "Show slot").
				addRemedy("The last attempt failed: %s", words.Sentence(v.State.Hidden().Redact(why))))
		}
	}
	return list
}

var (
	hsmLimits = define(Kind{Code: "hsm_limits_copying", severity: Info, Local: true, visible: slotOpen,
		Says: "The HSM of {node} limits the copying of keys in slot {subject}."})
	hsmsDiffer = define(Kind{Code: "hsms_incompatible", severity: Info, link: showHSMs,
		Says: "Keys of slot {subject} cannot be copied between some HSMs."})
)

// LimitProblems reports the slots whose HSM does not export or import keys, and includes GapProblems.
// They are warnings where keys should be copied automatically.
func (v *Situation) LimitProblems() (list []Problem) {
	bySlot := map[string][]modules.KeyLimit{}
	for _, l := range v.Limits {
		bySlot[l.Slot] = append(bySlot[l.Slot], l)
	}

	for _, s := range v.Slots {
		limits := bySlot[s.Label]
		if len(limits) == 0 {
			continue
		}

		text, remedy := LimitWords(v.Node, s.Label, limits)
		p := hsmLimits.problem(v.Node, s.Label).withText("%s", text).withLink(paths.SlotToken(s.Label)+"#test", "Show slot").
			addRemedy("%s", remedy)
		if !limits[0].Fixed { // otherwise there is nothing to do, and coverage reports the keys that are missing
			p = p.addRemedy("After you have changed the HSM, test the slot again.")
			if slot := v.State.Slots[s.Label]; slot.Sync.Mode == model.Automatic && len(slot.Seats) > 1 {
				p.Severity = Warn
			}
		}
		list = append(list, p)
	}

	return append(list, v.GapProblems()...)
}

// LimitWords describes how the HSM of a node limits the copying of the private keys of a slot, and what can be done.
func LimitWords(node, slot string, limits []modules.KeyLimit) (text, remedy string) {
	text = fmt.Sprintf("The HSM of %s lets no private keys leave slot %s. Keys can be copied to it, but not to other nodes.", node, slot)
	switch {
	case len(limits) > 1:
		text = fmt.Sprintf("Private keys of slot %s can be copied neither to %s nor from it.", slot, node)
	case limits[0].Way == hsm.OnlyReceive:
		text = fmt.Sprintf("The HSM of %s takes no private keys from other nodes into slot %s.", node, slot)
	}

	var parts []string
	for _, l := range limits {
		for _, part := range []string{l.Remedy, l.Why} {
			if part != "" && !slices.Contains(parts, part) {
				parts = append(parts, part)
			}
		}
	}
	return text, strings.Join(parts, " ")
}

// GapProblems reports the slots whose HSMs have no key wrapping scheme in common.
func (v *Situation) GapProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		slot := v.State.Slots[label]
		for _, g := range coverage.Gaps(slot) {
			p := hsmsDiffer.problem("", label).addRemedy("%s", words.Sentence(g.Why)).
				withText("Keys of slot %s cannot be copied from %s to %s.", label, coverage.ListOf(g.From), coverage.ListOf(g.To))
			if slot.Sync.Mode == model.Automatic {
				p.Severity = Warn
			}
			list = append(list, p)
		}
	}
	return list
}
