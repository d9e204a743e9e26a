package situation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// A slotSeat is a node's token in a slot.
type slotSeat struct {
	Label string
	model.Seat
}

// needsActivation reports whether the slot is closed, and a user with the code or its custodians can open it.
func (s slotSeat) needsActivation() bool {
	return s.State == model.Down && s.Mode != model.Generated
}

func (v *Situation) meantClosed(s slotSeat) bool {
	return v.MeantClosed(s.Label, s.Mode, s.State, s.CodeFacts)
}

// seatsOn returns the tokens that a node has in slots, or none if it is offline. For this node, it uses the local state, which is newer.
func (v *Situation) seatsOn(name string) (list []slotSeat) {
	if name == v.Node {
		for _, s := range v.Slots {
			seat := model.Seat{Node: name, Module: s.Module, Mode: s.Mode, State: s.State, Reason: s.Reason, CodeFacts: s.CodeFacts}
			list = append(list, slotSeat{s.Label, seat})
		}
		return list
	}
	for label, slot := range v.State.Slots {
		if seat, has := slot.Seats[name]; has && v.Seen[name].Answers {
			list = append(list, slotSeat{label, seat})
		}
	}
	return list
}

// allSeats returns the tokens of all nodes, ordered by slot and node.
func (v *Situation) allSeats() (list []slotSeat) {
	for _, name := range v.Names() {
		list = append(list, v.seatsOn(name)...)
	}
	slices.SortFunc(list, func(a, b slotSeat) int { return cmp.Or(cmp.Compare(a.Label, b.Label), cmp.Compare(a.Node, b.Node)) })
	return list
}

// ClosedSeats counts the closed slots of all nodes that users can open, and those of them that were deactivated on purpose.
func (v *Situation) ClosedSeats() (closed, onPurpose int) {
	for _, s := range v.allSeats() {
		if s.needsActivation() {
			closed++
			if v.meantClosed(s) {
				onPurpose++
			}
		}
	}
	return closed, onPurpose
}

var (
	codeRefused = define(Kind{Code: "stored_code_rejected", severity: Bad, Plain: true, visible: slotOpen,
		Says: "The token of slot {subject} on {node} rejects the stored code.",
		remedy: "Another program has changed the authentication code, or the token is locked. The slot works until the next restart. " +
			"Enter the current code, or unlock the token and try the stored code again."})
	slotBroken = define(Kind{Code: "slot_broken", severity: Bad, visible: slotOpen, causes: brokenSlotCauses,
		Says:   "Slot {subject} is not working on {node}.",
		plural: "Slots are not working on {nodes}: {subjects}.",
		remedy: "Applications on {node} cannot use these keys until the problem is fixed. " +
			"If a token is permanently lost, remove its slot from the node on the slot’s page."})
	slotClosed = define(Kind{Code: "slot_closed", severity: Bad, Plain: true, link: link{paths.Activation, "Activate"}, visible: slotOpen,
		Says:   "Slot {subject} is closed on {node}.",
		plural: "Slots are closed on {nodes}: {subjects}."})
)

// slotProblems reports the slots that are closed on any node, or will be after its next restart.
func (v *Situation) slotProblems() (list []Problem) {
	var manual, shared, onPurpose, roots []slotSeat
	broken := map[[2]string][]string{} // by node and reason
	for _, s := range v.allSeats() {
		module, enabled := v.Modules[s.Module]
		switch {
		case s.State == model.Active && s.CodeRefused:
			list = append(list, codeRefused.problem(s.Node, s.Label).withLink(v.PageOn(s.Node, paths.SlotToken(s.Label)), "Enter code").
				withText("Slot %s will stay closed on %s after the next restart: its token rejects the stored code.", s.Label, s.Node))
		case s.State == model.Active:
		case v.IsOfflineMachine() && v.meantClosed(s) && !s.NoToken: // its normal state
		case s.needsActivation() && s.ClosedBy != "":
			onPurpose = append(onPurpose, s)
		case v.meantClosed(s):
			roots = append(roots, s)
		case s.needsActivation() && s.Mode == model.Shared:
			shared = append(shared, s)
		case s.needsActivation():
			manual = append(manual, s)
		case s.State == model.Broken && s.Node == v.Node && enabled && !module.Up: // moduleStopped covers it
		default:
			why := [2]string{s.Node, words.Stopped(s.Reason)}
			broken[why] = append(broken[why], s.Label)
		}
	}

	for _, why := range slices.SortedFunc(maps.Keys(broken), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		list = append(list, v.brokenProblem(why[0], broken[why], why[1]))
	}

	for _, seats := range [][]slotSeat{shared, manual, onPurpose, roots} {
		if len(seats) == 0 {
			continue
		}
		var parts []Problem
		for i := range seats {
			parts = append(parts, v.closedProblem(seats[i:i+1]))
		}
		p := v.closedProblem(seats)
		p.Identity = ofAll(parts)
		list = append(list, p)
	}

	return list
}

// brokenProblem summarizes the slots that do not work on a node for one reason.
func (v *Situation) brokenProblem(node string, labels []string, reason string) Problem {
	var parts []Problem
	for _, label := range labels {
		parts = append(parts, slotBroken.problem(node, label).withText("Slot %s is not working on %s: %s", label, node, reason).
			withLink(v.PageOn(node, paths.SlotToken(label)), "Show slot"))
	}
	if len(parts) == 1 {
		return parts[0]
	}
	p := parts[0].withText("Slots %s are not working on %s: %s", some(labels), node, reason).withLink(v.PageOn(node, "/slots"), "Show slots")
	p.Identity = ofAll(parts)
	return p
}

// tokenAbsent reports whether the HSM did not show a token.
func tokenAbsent(s slotSeat) bool { return s.NoToken }

// closedProblem summarizes tokens that are all closed for the same reason.
func (v *Situation) closedProblem(seats []slotSeat) Problem {
	var labels, where []string
	nodes := map[string][]string{}
	for _, s := range seats {
		if nodes[s.Label] == nil {
			labels = append(labels, s.Label)
		}
		nodes[s.Label] = append(nodes[s.Label], s.Node)
	}

	first := seats[0]
	n := len(labels)
	awaited := ""
	p := slotClosed.problem(first.Node, first.Label)
	effect := "Applications there may not be able to use " + inflect(n, "its", "their") + " keys"
	if i := slices.IndexFunc(seats, tokenAbsent); i >= 0 {
		p = p.addRemedy("The HSM of %s did not show the token of %s: check first that it is connected, and was not replaced.", seats[i].Node, seats[i].Label)
	}

	switch {
	case first.ClosedBy != "":
		p = p.withSeverity(Info).addRemedy("%s", inflect(n, "Somebody has deactivated it. It stays closed until it is activated again.",
			"Somebody has deactivated them. They stay closed until they are activated again."))
	case v.meantClosed(first):
		p = p.withSeverity(Info).addRemedy("A root CA stays closed until it has to sign. No known program uses %s.", inflect(n, "this slot", "these slots"))
	case first.Mode == model.Shared:
		awaited = ": waiting for its custodians"
		p = p.addRemedy("%s until enough custodians have taken part under Slots or with keyferry slots contribute --as ACCOUNT.", effect)
	// The nodes store the codes of all these tokens, and each token is absent.
	case !slices.ContainsFunc(seats, func(s slotSeat) bool { return (s.Mode != model.Generated && !s.Kept) || !s.NoToken }):
		awaited = ": waiting for its HSM"
		p = p.addRemedy("%s until the HSM is back. No code has to be entered.", effect)
	default:
		awaited = ": waiting for its authentication code"
		if !slices.ContainsFunc(seats, func(s slotSeat) bool { return !s.NoToken }) {
			awaited = ": waiting for its HSM and its authentication code"
		}
		p = p.addRemedy("%s until somebody enters the %s under Slots or with keyferry slots activate %s --node all.",
			effect, inflect(n, "code", "codes"), inflect(n, text.ShellWord(first.Label), "SLOT"))
	}

	if names := v.waitingApps(seats); len(names) > 0 {
		p = p.addRemedy("Keyferry then restarts %s.", words.And(names))
	}
	if len(seats) == 1 && first.Node == v.Node && first.Mode == model.Manual {
		p.Path = paths.Slot(first.Label) + "/activate"
	}
	if n == 1 {
		return p.withText("Slot %s is closed on %s%s.", first.Label, some(nodes[first.Label]), awaited)
	}

	for _, label := range labels[:min(n, maxNamed)] {
		where = append(where, label+" on "+some(nodes[label]))
	}

	if n > maxNamed {
		where = append(where, fmt.Sprintf("%d more", n-maxNamed))
	}
	return p.withText("%s are closed: %s.", words.Plural(n, "slot"), strings.Join(where, "; "))
}

// waitingApps returns the applications of this node that are restarted once the tokens are open.
func (v *Situation) waitingApps(seats []slotSeat) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(v.AppWaits)) {
		uses := func(s slotSeat) bool { return s.Node == v.Node && slices.Contains(v.State.Apps[name].Slots, s.Label) }
		if v.State.Apps[name].Restart.Kind != model.RestartNone && slices.ContainsFunc(seats, uses) {
			names = append(names, name)
		}
	}
	return names
}

// slotOpen reports whether the slot is open on the node, or is no longer there.
func slotOpen(v *Situation, id Identity) bool {
	node := cmp.Or(id.Node, v.Node)
	_, exists := v.State.Slots[id.Subject].Seats[node]
	return !exists || slices.ContainsFunc(v.seatsOn(node), func(s slotSeat) bool { return s.Label == id.Subject && s.State == model.Active })
}

func ownSlotsOpen(v *Situation, _ Identity) bool { return v.Active() == len(v.Slots) }

func brokenSlotCauses(c causeIndex, p Problem) []problemKey {
	return []problemKey{{moduleStopped, p.Node, c.v.State.Slots[p.Subject].Seats[p.Node].Module}}
}

var (
	custodiansLacking = define(Kind{Code: "custodians_lacking", severity: Bad, Plain: true,
		Says: "Too few custodians can activate slot {subject}.",
		remedy: "Its keys are lost once it closes. Give the custodians back their accounts and roles, or have them register their smart cards again. " +
			"Otherwise copy the keys to a node that has the slot in another mode."})
	cardStray = define(Kind{Code: "card_not_held", severity: Warn, Plain: true,
		Says:   "A lost or left-over smart card has a share of the authentication code of slot {subject}.",
		remedy: "With its PIN and the disk of a node, such a card still counts as one custodian. Give the slot a new authentication code on all its nodes."})
	cardLost = define(Kind{Code: "backup_card_lost", severity: Warn,
		Says:   "The lost smart card {subject} still opens the keys in new backups.",
		remedy: "A security officer has to replace it in the list of the cards that protect backups."})
)

// custodyProblems reports shared codes that too few custodians can rebuild, and lost cards with a share of a code or of the backup key.
func (v *Situation) custodyProblems() (list []Problem) {
	s := v.State
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		splits := s.Slots[label].Custody
		if i := slices.IndexFunc(splits, func(p model.Split) bool { return len(p.Nodes) > 0 && s.Live(label, p) < p.Threshold }); i >= 0 {
			list = append(list, custodiansLacking.problem("", label).withLink(paths.Custody(label), "Show custodians").
				withText("Too few custodians can activate slot %s: %d of the %d that are needed.", label, s.Live(label, splits[i]), splits[i].Threshold))
		}

		var stray []string
		for _, p := range splits {
			stray = append(stray, s.StrayCards(p)...)
		}

		slices.Sort(stray)
		if stray = slices.Compact(stray); len(stray) > 0 {
			list = append(list, cardStray.problem("", label).withLink(paths.Custody(label), "Show custodians").
				withText("The authentication code of slot %s has a share on %s that its custodian no longer has: "+
					"%s.", label, words.Plural(len(stray), "smart card"), some(stray)))
		}
	}

	for _, k := range s.Backup.Cards.Known {
		if k.Lost && k.Share > 0 {
			list = append(list, cardLost.problem("", k.Check()).withLink(paths.Card(k.Check()), "Show card").
				withText("The smart card %s of %s was reported lost, and still opens the keys in new backups.", k.Check(), k.Holder))
		}
	}
	return list
}

var codeNotChanged = define(Kind{Code: "code_not_changed", severity: Info, Plain: true,
	Says:   "The authentication code of slot {subject} was changed on another node, but not on {node}.",
	remedy: "The earlier code still opens that token, and trying the new one there could lock it. Change the code on {node}, too."})

// oldCodeProblems reports the manual tokens that have missed a change of the code, as when their node was offline.
func (v *Situation) oldCodeProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		seats := v.State.Slots[label].Seats
		for _, node := range slices.Sorted(maps.Keys(seats)) {
			if seats[node].OldCode && !seats[node].Kept {
				list = append(list, codeNotChanged.problem(node, label).withLink(v.PageOn(node, paths.SlotToken(label)), "Show slot"))
			}
		}
	}
	return list
}

var notAdmitted = define(Kind{Code: "token_not_admitted", severity: Warn, Plain: true,
	Says:   "The token of {node} waits to be admitted to slot {subject}.",
	plural: "Tokens of {nodes} wait to be admitted to {subjects}."})

// admissionProblems reports the tokens that get no keys until they are admitted to their slot.
func (v *Situation) admissionProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		for _, g := range slots.PendingTokens(v.State, label) {
			p := notAdmitted.problem(g.Node, label)
			if g.Custodians {
				p = p.withText("Slot %s on %s waits for its custodians.", label, g.Node).withLink(paths.Slot(label)+"/custody", "Show custodians").
					addRemedy("It gets no keys until they have taken part under Slots, which gives the new token their shared code.")
			} else {
				p = p.withText("%s has not been admitted to slot %s yet.", g.Node, label).withLink(paths.Slot(label)+"#guests", "Show slot").
					addRemedy("The keys of this slot are copied there only after a security officer has admitted the node, " +
						"on the slot’s page or with keyferry slots admit. If the node has returned to a snapshot, check the token’s mode first.")
			}
			list = append(list, p)
		}
	}

	return list
}
