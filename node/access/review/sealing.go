package review

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/coverage/exposure"
	"github.com/keyferry/keyferry/node/coverage/sealing"
)

// This file lists the keys that an action orders to become non-extractable, and those whose order it lets run. An order often runs a few
// automatic steps later, after a copy and a backup. So a key is listed if the action meets any condition, unless another needs a person.

const (
	// maxSealedNames is higher than maxNames, because each of these keys changes for good.
	maxSealedNames = 100

	noWayBack = "No further node or backup can get a key after that."
)

// bringsKeys are the acts that put keys on a token from a backup, from escrow, or from a package or key file.
var bringsKeys = []string{"backup.restore", "escrow.recover", "sync.import", "key.import"}

// compareSealing lists what the action changes about making the keys of a slot non-extractable.
func (c *comparison) compareSealing(label string) {
	before := c.Before.Whole()
	c.warnOfEndedSealing(label)
	c.listFutureSeals(label)
	c.listBroughtSeals(label)
	c.listJoiningUnable(label)

	was := map[string]sealing.Order{}
	for _, o := range sealing.Orders(before, label) {
		was[o.Key] = o
	}

	orders := sealing.Orders(c.After, label)
	var step sealingStep
	if len(orders) > 0 {
		step = c.sealingStep(label)
	}

	byAwaited := map[string][]string{} // the names of keys, by what they still wait for
	var due []string
	for _, o := range orders {
		old, ordered := was[o.Key]
		left := step.remaining(o)
		if len(o.Nodes) == 0 || (ordered && (!step.advances(old, o) || step.needsPerson(o.Key, left))) {
			continue
		}

		awaited := sealing.Awaited(left)
		byAwaited[awaited] = append(byAwaited[awaited], o.Name)
		if !o.Backup && !slices.ContainsFunc(left, func(w sealing.Condition) bool { return w.Need == sealing.Backup }) {
			due = append(due, o.Key)
		}
	}

	for _, awaited := range sorted(byAwaited) {
		c.listSeals(label, byAwaited[awaited], awaited)
	}
	c.listUnsavedSeals(label, due)
}

func (c *comparison) listSeals(label string, names []string, awaited string) {
	keys := text.Plural(len(names), "key") + " (" + text.Some(names, maxSealedNames) + ")"
	if awaited == "" {
		c.promiseSeal(label, "Slot "+label, noWayBack, "%s will become non-extractable.", keys)
	} else {
		c.promiseSeal(label, "Slot "+label, noWayBack, "%s will become non-extractable after %s.", keys, awaited)
	}
}

// promiseSeal says that keys become non-extractable, as far as the tokens of a slot can do that. result follows only if all of them can.
func (c *comparison) promiseSeal(label, subject, result, format string, args ...any) {
	unable := c.unableToSeal(label)
	switch {
	case len(unable) == 0:
		c.add(Final, subject, format+" "+result, args...)
		return
	case len(unable) < len(c.After.Slots[label].Seats):
		c.add(Final, subject, format+" That cannot be undone, but applies only where the HSM can do it.", args...)
	}
	c.listUnable(label)
}

// unableToSeal returns the nodes whose tokens cannot seal keys, and participate or get keys from the action.
func (c *comparison) unableToSeal(label string) []string {
	slot := c.After.Slots[label]
	brings := label == c.Slot && slices.Contains(bringsKeys, c.Act)
	return slices.DeleteFunc(sorted(slot.Seats), func(node string) bool {
		concerned := slot.Sync.Takes(node) || (brings && slices.Contains(c.Nodes, node))
		return !concerned || !slot.Seats[node].CannotSeal()
	})
}

// listUnable names the nodes of unableToSeal, once in a review.
func (c *comparison) listUnable(label string) {
	const format = "Keys stay extractable on %s, where the HSM cannot change that. Their present and future copies in other HSMs are made non-extractable."
	nodes := text.Some(c.unableToSeal(label), maxNames)
	if !slices.Contains(c.review.Consequences, Consequence{Keys, "Slot " + label, fmt.Sprintf(format, nodes)}) {
		c.add(Keys, "Slot "+label, format, nodes)
	}
}

// listJoiningUnable says when a token that cannot seal keys begins to participate in a slot whose settings seal them.
func (c *comparison) listJoiningUnable(label string) {
	was := c.Before.Slots[label].UnableToSeal()
	joins := func(node string) bool { return !slices.Contains(was, node) }
	if slot := c.After.Slots[label]; slot.Sync.Seal && slices.ContainsFunc(slot.UnableToSeal(), joins) {
		c.listUnable(label)
	}
}

// listUnsavedSeals names those among keys that are sealed without waiting for a backup, and have none on another machine.
func (c *comparison) listUnsavedSeals(label string, prints []string) {
	if len(prints) == 0 {
		return
	}

	saved := catalog.SavedElsewhere(c.After, label)
	names := map[string]string{}
	for _, fp := range slices.DeleteFunc(prints, saved) {
		h := c.After.LastKnown(label, "", fp)
		names[fp] = cmp.Or(h.Label, h.ID, fp)
	}
	if len(names) > 0 {
		c.add(Keys, "Slot "+label, "No current backup on another machine has %s, and the settings do not wait for one.", someKeys(names))
	}
}

// warnOfEndedSealing warns if new settings leave CA keys to a known code.
func (c *comparison) warnOfEndedSealing(label string) {
	slot, stays := c.After.Slots[label]
	if !stays || len(exposure.ExposedBySettings(c.Before.Whole(), label, slot.Sync)) == 0 {
		return
	}

	c.review.Explicit = true
	c.warn("This undoes the protection of slot " + label + ": people or applications know its authentication code, " +
		"and can take the CA keys that stay extractable. To avoid that, first put its tokens into a key domain.")
}

// listFutureSeals says which keys will get orders that do not exist yet.
func (c *comparison) listFutureSeals(label string) {
	was := c.Before.Slots[label].Sync
	slot, stays := c.After.Slots[label]
	if !stays {
		return
	}

	is := slot.Sync
	moreTypes := len(was.Types) > 0 && (len(is.Types) == 0 || slices.ContainsFunc(is.Types, func(t string) bool { return !slices.Contains(was.Types, t) }))
	switch changed := is.Seal && (!was.Seal || moreTypes); {
	case is.Seal && is.SkipBackup && (changed || was.WaitsForBackup()):
		c.promiseSeal(label, "New keys in slot "+label, "Most will be in no backup, and are lost with their HSMs.",
			"They become non-extractable once all participating nodes have them, without waiting for a backup.")
	case changed:
		c.promiseSeal(label, "New keys in slot "+label,
			"That backup is their last: it lacks later certificates and names, and opens only with the recovery code and smart cards of that time.",
			"They become non-extractable once all participating nodes and a backup on another machine have them.")
	}

	born := slices.ContainsFunc(c.local, func(k local.Consequence) bool { return k.Field == "not_extractable" }) // it needs no order
	if is.Seal && !born && label == c.Slot && (c.Act == "key.create" || c.Act == "key.import") {
		c.listNewKeySeal(label)
	}
	if act, _ := c.Command.(*commands.BeginAct); is.Seal && label == c.Slot && c.Act == "slot.create" && act != nil && act.Token != "" {
		c.add(Final, "Keys on the token", "The settings of slot %s make them non-extractable if their HSM can do that. "+noWayBack, label)
	}
}

// listNewKeySeal says that the settings of a slot apply to the key that the action adds. Its type and its final names are not known yet.
func (c *comparison) listNewKeySeal(label string) {
	p := c.After.Slots[label].Sync
	when := "once all participating nodes have it"
	if p.WaitsForBackup() {
		when = "once all participating nodes and a backup on another machine have it"
	}
	if len(p.Types) > 0 {
		when += ", if its type is " + strings.Join(p.Types, " or ")
	}
	c.promiseSeal(label, "The new key", noWayBack, "It becomes non-extractable %s.", when)
}

// listBroughtSeals names the keys that the action puts on a token, and that then get an order.
func (c *comparison) listBroughtSeals(label string) {
	act, _ := c.Command.(*commands.BeginAct)
	if act == nil || label != c.Slot || !slices.Contains(bringsKeys, act.Act) {
		return
	}

	var names []string
	for _, k := range c.broughtKeys(act) {
		if o, _ := sealing.OrderOf(c.After, label, k.Fingerprint); len(o.Nodes) > 0 { // compareSealing lists it
			continue
		}
		if act.Act == "key.import" && state.OnlySealed(c.After, label, k.Fingerprint) {
			c.listOriginal(label, k)
			continue
		}

		key := c.After.LastKnown(label, "", k.Fingerprint)
		unknown := key.Type == "" && c.After.Slots[label].Sync.Seal // the settings may cover its type
		if unknown && act.Act == "key.import" {                     // listNewKeySeal says it
			continue
		}

		key.Fingerprint = k.Fingerprint
		key.Extractable = true
		_, ordered := state.SealOrderOf(c.After, label, key)
		restored := act.Act != "key.import" && state.WasSealed(c.After, label, k.Fingerprint) // no token has it, so its file is a new start
		if ordered || unknown || restored {
			names = append(names, cmp.Or(k.Label, key.Label, k.ID, k.Fingerprint))
		}
	}

	if len(names) > 0 {
		slices.Sort(names)
		c.listSeals(label, names, "any copies and backups that are still missing")
	}
}

// listOriginal says how a non-extractable key stays protected when its file is imported.
func (c *comparison) listOriginal(label string, key model.ActKey) {
	name := cmp.Or(key.Label, key.Fingerprint)
	if !sealing.OriginalGetsOrder(c.After, label, key.Fingerprint) {
		c.add(Keys, "Key "+name, "%s", sealing.ForOriginal(c.After, label, key.Fingerprint))
		return
	}

	c.listSeals(label, []string{name}, "its copies on the other nodes and a backup on another machine")
}

// broughtKeys returns the keys that an act puts on a token. Only some acts name them; the others have them in their package or audit scope.
func (c *comparison) broughtKeys(act *commands.BeginAct) []model.ActKey {
	keys := act.Keys.Items()
	if len(keys) > 0 {
		return keys
	}

	prints := act.Scope.Keys.Items()
	id, _ := strings.CutPrefix(act.Scope.Related, model.RelatedPackage)
	if p, known := c.Before.Packages[id]; known {
		prints = p.Keys
	}

	for _, fp := range prints {
		keys = append(keys, model.ActKey{Fingerprint: fp})
	}
	return keys
}

// A sealingStep is what an action does toward the conditions of the orders in a slot. Much of that is not in the state after it, because
// nodes report it later.
type sealingStep struct {
	was, is map[model.Pair]coverage.WayState // of the copies that nodes lack

	meets []sealing.Need // the kinds of conditions that the action is meant to meet
	helps []sealing.Need // those that it works toward
	opens bool           // it makes a token usable, which any order may be waiting for
}

func (c *comparison) sealingStep(label string) sealingStep {
	before := c.Before.Whole()
	step := sealingStep{was: c.wayStates(before, label), is: c.wayStates(c.After, label)}
	switch here := label == c.Slot; {
	case c.Act == "backup.create" || c.Act == "backup.drill":
		step.helps = []sealing.Need{sealing.Backup, sealing.Checklist}
	case c.Act == "destination.set":
		step.meets = []sealing.Need{sealing.Destination}
		step.helps = []sealing.Need{sealing.Backup}
	case here && c.Act == "slot.create":
		step.meets = []sealing.Need{sealing.SecondToken}
		step.helps = []sealing.Need{sealing.Copy, sealing.Checklist}
	case here && slices.Contains(bringsKeys, c.Act):
		step.helps = []sealing.Need{sealing.Copy, sealing.Checklist}
	case here && slices.Contains([]string{"slot.activate", "domain.join", "domain.relock"}, c.Act):
		step.opens = true
	}

	if before.Unfinished() && c.After.Unfinished() {
		switch left := tasksLeft(c.After); {
		case left == tasksLeft(before):
		case left == 0:
			step.meets = append(step.meets, sealing.Checklist)
		default:
			step.helps = append(step.helps, sealing.Checklist)
		}
	}
	return step
}

// tasksLeft counts what the checklist of a restore still asks for.
func tasksLeft(s *state.State) (n int) {
	for _, item := range checklist.Of(s, nil).Items {
		n += len(item.Left)
	}
	return n
}

func (c *comparison) wayStates(s *state.State, label string) map[model.Pair]coverage.WayState {
	states := map[model.Pair]coverage.WayState{}
	for _, w := range coverage.Ways(s, label, s.Slots[label].Sync, c.now) {
		if !w.Certs {
			states[model.Pair{Key: w.Key, Node: w.Node}] = w.State
		}
	}
	return states
}

// remaining returns the conditions of an order that the action does not meet.
func (s sealingStep) remaining(o sealing.Order) []sealing.Condition {
	return slices.DeleteFunc(slices.Clone(o.Waits), func(w sealing.Condition) bool { return slices.Contains(s.meets, w.Need) })
}

// advances reports whether the action brings an order closer to running, or lets it run on more nodes.
func (s sealingStep) advances(was, is sealing.Order) bool {
	left := s.remaining(is)
	met := func(w sealing.Condition) bool {
		pair := model.Pair{Key: is.Key, Node: w.Node}
		sent := w.Need == sealing.Copy && !underWay(s.was[pair]) && underWay(s.is[pair])
		return sent || !slices.Contains(left, w) || slices.Contains(s.helps, w.Need)
	}

	added := func(node string) bool { return !slices.Contains(was.Nodes, node) }
	return s.opens || slices.ContainsFunc(was.Waits, met) || slices.ContainsFunc(is.Nodes, added)
}

// underWay reports whether a key gets to a node without a person's decision.
func underWay(state coverage.WayState) bool {
	return state == coverage.WayDue || state == coverage.WayGoing || state == coverage.WayWaits
}

// needsPerson reports whether one of the conditions is met only by a later action, whose review then names the key.
func (s sealingStep) needsPerson(key string, left []sealing.Condition) bool {
	return slices.ContainsFunc(left, func(w sealing.Condition) bool {
		unreleased := w.Need == sealing.Copy && s.is[model.Pair{Key: key, Node: w.Node}] == coverage.WayReleases && !slices.Contains(s.helps, w.Need)
		return unreleased || w.NeedsPerson()
	})
}
