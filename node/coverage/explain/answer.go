package explain

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

// An Answer says who can use or obtain a key, or the keys of a slot.
type Answer struct {
	Slot     string    `json:"slot"`
	Key      string    `json:"key,omitempty"`     // fingerprint; empty: the answer is about the slot
	Summary  string    `json:"summary,omitempty"` // whether using a key includes taking a copy
	Warning  string    `json:"warning,omitempty"` // why the answer may be incomplete, or grow without approval
	Enforced bool      `json:"enforced"`          // all nodes compare access before and after each action
	Sections []Section `json:"sections"`
	Unknown  []string  `json:"unknown"` // what Keyferry cannot know

	Grants []access.Grant `json:"grants"` // the grants from which the sections are derived
}

// OnRemovedTokens reports whether the answer lists tokens that are in no slot.
func (a Answer) OnRemovedTokens() bool {
	return slices.ContainsFunc(a.Grants, func(g access.Grant) bool { return g.Removed && g.Node != "" && g.NowIn == "" && !g.ViaEscrow })
}

// A Snapshot is the state from which a node answers.
type Snapshot struct {
	State   *state.State
	Now     time.Time
	Offline []string // nodes that do not answer
}

// The sections of an answer, in their order. Rank 4 is for other slots; see otherSlot.
var (
	people   = heading{0, "People"}
	codes    = heading{1, "Holders of authentication codes"}
	programs = heading{2, "Programs"}
	machines = heading{3, "Nodes"}
	lacking  = heading{5, "If the key is copied to the other tokens"}
	removed  = heading{6, "Removed tokens"}
	lost     = heading{6, "Tokens from before the restore"}
	backups  = heading{7, "Backups"}
	shares   = heading{7, "Wrapping keys"}
	inEscrow = heading{8, "Escrow"}
	exports  = heading{8, "Exports to other systems"}
	imports  = heading{8, "Import keys"}
	limits   = heading{9, "Limits of the slot"}
)

func otherSlot(g access.Grant) heading {
	if g.Removed {
		return heading{4, "Through the removed slot " + g.Slot}
	}
	return heading{4, "Through slot " + g.Slot}
}

// Slot answers for all keys of a slot, or of the removed slots with its label if there is no current one.
func (m Snapshot) Slot(label string) Answer {
	grants := m.State.SlotAccess(label, m.Now)
	intro := ""
	if _, current := m.State.Slots[label]; !current {
		grants = m.State.RemovedAccess(label, m.Now)
		intro = "This slot was removed, but its tokens may still have the keys. "
	}

	grants = append(grants, m.escrowOf(label)...)
	notes := map[heading]string{inEscrow: "This applies only to the keys that are in escrow."}
	if has(grants, access.Client) {
		notes[programs] = "A client may be limited to some of the keys."
	}

	a := m.answer(label, keyTraits{keys: manyKeys}, grants, notes)
	taking := "Anyone who can log in to a token can also take a copy of its extractable keys. "
	if m.State.Slots[label].Domain.ID != "" {
		taking = "The slot has a key domain, which protects only private keys. The answer for a key says who can also take it. "
	}

	a.Summary = intro + taking +
		"A key may be in other slots, too: the answer for that key includes them."
	return a
}

// escrowOf returns the grants for the escrowed keys of a slot. One key represents all that share its master escrow key.
func (m Snapshot) escrowOf(label string) (grants []access.Grant) {
	byMaster := map[string]string{}
	for fp, e := range m.State.Escrow.Keys {
		if (e.Slot == label || m.holds(label, fp)) && fp > byMaster[e.Master] {
			byMaster[e.Master] = fp
		}
	}

	for _, master := range slices.Sorted(maps.Keys(byMaster)) {
		for _, g := range m.State.KeyAccess(byMaster[master], m.Now) {
			if g.ViaEscrow || g.Way == access.Escrow {
				grants = append(grants, g)
			}
		}
	}
	return grants
}

func (m Snapshot) holds(label, fp string) bool {
	for _, inv := range m.State.Keys[label] {
		if inv.List().Has(fp) {
			return true
		}
	}
	return false
}

// clientRightsFor reduces the grants of signing clients to the rights that apply to a key's class and type.
func (m Snapshot) clientRightsFor(key copies, fp string, grants []access.Grant) (left []access.Grant) {
	// others are the rights that do not apply to this kind of key.
	others := []string{model.RightAES, model.RightHMAC}
	if key.secret {
		others = append(slices.DeleteFunc(others, func(r string) bool { return r == key.right }),
			model.RightSign, model.RightDecrypt, model.RightDerive, model.RightCertificates)
	}

	for _, g := range grants {
		if g.Way != access.Client {
			left = append(left, g)
			continue
		}

		had := len(g.Rights)
		g.Rights = slices.DeleteFunc(slices.Clone(g.Rights), func(r string) bool { return slices.Contains(others, r) })
		if key.secret && !slices.Contains(g.Rights, key.right) {
			continue
		}
		if coverage.ProtectsKeys(m.State, g.Slot, fp) {
			g.Rights = slices.DeleteFunc(g.Rights, func(r string) bool { return r == key.right })
		}
		if !coverage.OnlyWraps(m.State, g.Slot, fp) {
			g.Rights = slices.DeleteFunc(g.Rights, func(r string) bool { return r == model.RightWrap })
		}
		if had == 0 || len(g.Rights) > 0 {
			left = append(left, g)
		}
	}

	return left
}

// Key answers for one key. The slot with the label comes first; others that have or had the key follow.
func (m Snapshot) Key(label, fp string) Answer {
	copies := copiesOf(m.State, fp)
	grants := m.State.KeyAccess(fp, m.Now)
	_, master := m.State.Escrow.Masters[fp]
	grants = m.clientRightsFor(copies, fp, grants)
	notes := map[heading]string{lacking: "These tokens did not have the key when their nodes last looked."}
	if copies.nonExtractable() {
		notes[lacking] += " It could come only from an earlier copy, or through the HSM's own tools."
		notes[backups] = "New backups do not contain the key. Earlier ones do if it was extractable then."
	}

	_, escrowed := m.State.Escrow.Keys[fp]
	if escrowed {
		notes[backups] = "Backups contain the copy in escrow, and also the master escrow key that opens it, if that is extractable."
	}

	a := m.answer(label, keyTraits{keys: "the key", secret: copies.secret || master, nonExtractable: copies.nonExtractable() && !escrowed,
		taking: copies.taking(m.State.Slots[label])}, grants, notes)
	a.Key = fp
	a.Summary = copies.summary() + importSummary(grants) + exportSummary(grants)
	if master {
		a.Summary += " This is a master escrow key: anyone who can use it on a token can also open the keys in escrow that are wrapped for it."
	}
	return a
}

// answer turns grants into the sections of an answer about the slot with a label. notes are added to the sections that they name.
func (m Snapshot) answer(label string, w keyTraits, grants []access.Grant, notes map[heading]string) Answer {
	w.wrapped = has(grants, access.WrappingKey)
	w.imported = nodesWithImportKeys(grants, label)
	var s sectionBuilder
	shown := distinct(grants, func(g access.Grant) access.Grant { return g })
	type holder struct {
		phrase
		name string
	}

	own := map[holder]bool{} // accounts and programs, which other slots need not repeat
	for _, g := range shown {
		if h, _ := headingOf(g, label); h == people || h == programs {
			p, _ := w.describe(g)
			own[holder{p, g.Name}] = true
		}
	}

	for _, g := range shown {
		h, ok := headingOf(g, label)
		p, names := w.describe(g)
		if !ok || (h == otherSlot(g) && own[holder{p, g.Name}]) {
			continue
		}

		switch {
		case g.Removed && (g.Way == access.Role || g.Way == access.APIRole):
			if slices.ContainsFunc(shown, func(o access.Grant) bool { return o.Way == g.Way && o.Name == g.Name && !o.Removed }) {
				continue
			}
			p.how = "Can bring " + w.keys + " back into a slot, with the approvals that this needs."
		case g.Removed && g.Way == access.WrappingKey && slices.ContainsFunc(shown, func(o access.Grant) bool {
			return o.Way == g.Way && o.Name == g.Name && slices.Equal(o.Members, g.Members) && !o.Removed
		}):
			continue
		case g.Removed:
		case g.Way == access.Code && m.State.Slots[g.Slot].Seats[g.Node].Adopted:
			p.who = "The people who brought the token on %s"
			p.how = "May still have its SO PIN or an open session, although the node has replaced the authentication code."
		case g.Way == access.FormerApp:
		case g.Node != "":
			p.how += w.takes(g) + m.tokenNote(g)
		case g.Way == access.Custodians:
			p.how += w.takes(g) + " " + m.sharedOn(g) + m.strayCards(g)
		case g.Way == access.App || g.Way == access.AppManual:
			p.how += w.takes(g)
		}

		s.add(h, p, names...)
	}

	s.add(codes, phrase{who: "Programs and people who had an authentication code earlier",
		how: "Keep it until it is replaced, even if the application or account was removed." + m.replacementNote(grants)})
	s.add(machines, phrase{who: "Root on any node of the cluster", how: "Has the rights of both kinds of officer on its command line. " +
		"By taking the node over, root can also act as any account, and approve with each password that it learns."})
	notes[removed] = "Keyferry no longer sees these tokens. They stay in the list until a security officer tells it to forget them."
	if w.wrapped {
		notes[backups] = strings.TrimSpace(notes[backups] + " Keys that are backed up under a wrapping key also need its shares, or a device that has it.")
	}

	notes[lost] = "They may still have their keys. Each is listed until a new token takes its place."
	return Answer{Slot: label, Enforced: true,
		Sections: s.build(notes), Unknown: m.unknown(grants), Grants: append([]access.Grant{}, grants...)}
}

// headingOf returns the section for a grant in an answer about the slot with a label; false if it would add nothing there.
func headingOf(g access.Grant, label string) (heading, bool) {
	switch {
	case g.Way == access.Export || g.Way == access.Exported:
		return exports, true
	case g.Way == access.ImportKey:
		return imports, true
	case g.Way == access.Copy: // the limits say that keys are copied, and the tokens are listed
		return heading{}, false
	case g.Way == access.Node && g.Removed: // no node opens it any more, so only holders of its code have access
		return heading{}, false
	case g.NowIn == label: // it is listed as a token of this slot
		return heading{}, false
	case g.Way.IsLimit():
		return limits, g.Slot == label && !g.Removed
	case g.Way == access.Escrow || g.ViaEscrow:
		return inEscrow, true
	case g.Way == access.RecoveryCode || g.Way == access.BackupKey || g.Way == access.Cards || g.Way == access.SpareCode:
		return backups, true
	case g.Way == access.WrappingKey:
		return shares, true
	case g.Lost:
		return lost, true
	case g.Removed && g.Node != "":
		return removed, true
	case g.Slot != label:
		return otherSlot(g), true
	case g.Lacks:
		return lacking, true
	case g.Way == access.Role || g.Way == access.Officer:
		return people, true
	case g.HeldByPeople():
		return codes, true
	case g.Node != "":
		return machines, true
	}

	return programs, true
}

// tokenNote returns an additional sentence about the token of a grant, unless it is open and reachable.
func (m Snapshot) tokenNote(g access.Grant) string {
	switch {
	case g.Lacks && g.ViaEscrow:
		return " The master escrow key has to be copied there first."
	case g.HeldByPeople():
		return ""
	case slices.Contains(m.Offline, g.Node):
		return " Offline now, which does not limit root."
	case m.State.Slots[g.Slot].Seats[g.Node].State != model.Active:
		return " The slot is closed there now."
	}
	return ""
}

// replacementNote returns an additional sentence on when the codes of the current tokens in grants were last replaced.
func (m Snapshot) replacementNote(grants []access.Grant) string {
	tokens := slices.DeleteFunc(slices.Clone(grants), func(g access.Grant) bool { return g.Way != access.Node || g.Removed || g.Lacks })
	if len(tokens) == 0 {
		return ""
	}

	since := func(g access.Grant) time.Time { return m.State.Slots[g.Slot].Seats[g.Node].CodeSince }
	oldest := slices.MinFunc(tokens, func(a, b access.Grant) int { return since(a).Compare(since(b)) })
	when := since(oldest).UTC().Format("2006-01-02 15:04 UTC")
	code := "code of slot " + oldest.Slot + " on " + oldest.Node
	switch {
	case since(oldest).IsZero():
		return " Keyferry has never replaced the " + code + "."
	case len(tokens) == 1:
		return " The " + code + " was last set on " + when + "."
	}
	return " The " + code + " was last set on " + when + ", and the others since then."
}

// sharedOn says which tokens have the code that the custodians of a grant share.
func (m Snapshot) sharedOn(g access.Grant) string {
	var on []string
	for node, seat := range m.State.Slots[g.Slot].Seats {
		if strconv.Itoa(seat.Generation) == g.Name || strconv.Itoa(seat.Next) == g.Name {
			on = append(on, node)
		}
	}
	if len(on) == 0 {
		return "No token has this authentication code now."
	}
	slices.Sort(on)
	return "It activates the slot on " + some(on, "node") + "."
}

// strayCards names the cards that have a share of a code, although they are no longer its custodians'.
func (m Snapshot) strayCards(g access.Grant) string {
	generation, _ := strconv.Atoi(g.Name)
	p, _ := m.State.Slots[g.Slot].Generation(generation)
	stray := m.State.StrayCards(p)
	if len(stray) == 0 {
		return ""
	}
	return " A smart card that is no longer theirs still has a share (" + strings.Join(stray, ", ") +
		"): outside Keyferry, anyone with it and its PIN counts as one of them."
}
