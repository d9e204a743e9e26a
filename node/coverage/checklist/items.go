package checklist

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// Each method here that returns tasks and a summary derives one item of the checklist; see rules. The lost cluster is the one whose backup was
// restored.

// lostSlots returns the slots of the lost cluster that have not been removed since, by label.
func (f inputs) lostSlots() (list []model.LostSlot) {
	for _, label := range slices.Sorted(maps.Keys(f.after.Slots)) {
		if _, exists := f.s.Slots[label]; exists {
			list = append(list, f.after.Slots[label])
		}
	}
	return list
}

// listed reports whether a node has opened its token in a slot since the restore, and has read it.
func (f inputs) listed(slot string) bool {
	for _, inv := range f.s.Keys[slot] {
		if !inv.Reported.IsZero() {
			return true
		}
	}
	return false
}

func (f inputs) modules() (tasks []Task, summary string) {
	if f.after.ItemDismissed(model.ItemSlots) {
		return nil, ""
	}

	waiting := map[string][]string{}
	for _, lost := range f.lostSlots() {
		if lost.Module != "" && !f.listed(lost.Label) && !slices.Contains(f.running, lost.Module) {
			waiting[lost.Module] = append(waiting[lost.Module], lost.Label)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(waiting)) {
		tasks = append(tasks, Task{Name: name, Need: AddModule,
			Text: fmt.Sprintf("It had the tokens of %s. Add it to this node, or use another module for them.", some(waiting[name]))})
	}
	return tasks, summarize(tasks, "PKCS#11 module", "not running on this node")
}

// formerMode says in which mode a slot was. The record of a lost slot counts stored mode as manual, so only its vacancies can tell.
func formerMode(slot model.Slot, mode string) string {
	stored := slices.ContainsFunc(slot.Vacant, func(v model.Vacancy) bool { return v.Kept })
	manual := slices.ContainsFunc(slot.Vacant, func(v model.Vacancy) bool { return v.Mode == model.Manual && !v.Kept })
	if mode == model.Manual && stored && !manual {
		return "It was in stored mode, and comes back in manual mode."
	}
	return fmt.Sprintf("It was in %s mode.", mode)
}

func (f inputs) slots() (tasks []Task, summary string) {
	for _, lost := range f.lostSlots() {
		seats := slices.Collect(maps.Values(f.s.Slots[lost.Label].Seats))
		t := Task{Name: lost.Label, Slot: lost.Label}
		switch unready := unreadyTokens(f.s.Slots[lost.Label], lost.Mode); {
		case len(seats) == 0:
			t.Need = CreateSlot
			t.Text = "No node has a token in it. " + formerMode(f.s.Slots[lost.Label], lost.Mode)
		case len(unready) > 0:
			tasks = append(tasks, unready...)
			continue
		case !f.listed(lost.Label):
			t.Need = OpenSlot
			t.Text = "Its token has not been read since the restore. Activate the slot if it is closed."
		case lost.Mode == model.Shared && !slices.ContainsFunc(seats, func(s model.Seat) bool { return s.Mode == model.Shared }):
			t.Need = ShareCode
			t.Text = "Custodians shared its authentication code. Give them the code of the new token."
		default:
			continue
		}

		tasks = append(tasks, t)
	}

	return tasks, summarize(slices.CompactFunc(slices.Clone(tasks), func(a, b Task) bool { return a.Slot == b.Slot }), "slot", "not ready")
}

// unreadyTokens returns a task for each token of a slot that cannot get keys. mode is that of the lost token.
func unreadyTokens(slot model.Slot, mode string) (tasks []Task) {
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		t := Task{Name: slot.Label, Slot: slot.Label, Node: node, Need: AdmitToken}
		var until string
		switch waits := slot.Seats[node].Waits; {
		case waits && mode == model.Shared && slot.Due(node):
			until = `its custodians have taken part under "Slots"`
		case waits:
			until = "a security officer lets it take part"
			t.Command = command("slots admit", slot.Label, node)
		case slot.OutsideDomain(node):
			until = "it joins the key domain"
			t.Need = JoinDomain
			t.Command = command("domains join", slot.Label)
		default:
			continue
		}

		t.Text = fmt.Sprintf("Its token on %s gets no keys until %s.", node, until)
		tasks = append(tasks, t)
	}

	return tasks
}

func (f inputs) keys() (tasks []Task, summary string) {
	var revived []Task
	for label, lost := range f.after.Slots {
		for fp, k := range lost.Keys {
			if !k.Dismissed && !f.s.KeyRestored(label, fp) {
				t := Task{Name: cmp.Or(k.Label, acts.Short(fp)), Slot: label, Fingerprint: fp}
				t.Need, t.Text = f.restoreMethod(label, fp, k)
				tasks = append(tasks, t)
			}
			if f.s.KeyRevived(label, fp) {
				revived = append(revived, Task{Name: cmp.Or(k.Label, acts.Short(fp)), Slot: label, Fingerprint: fp, Need: Destroy,
					Command: command("keys destroy", label, fp),
					Text:    "It is back, but a later backup says that the lost cluster had destroyed or removed it. Destroy it, or dismiss it to keep it."})
			}
		}
	}

	order := []Need{Decide, OtherBackup, VendorBackup, OpenSlot, RestoreKey} // the easily overlooked come first
	byNeed := func(a, b Task) int {
		return cmp.Or(slices.Index(order, a.Need)-slices.Index(order, b.Need), cmp.Compare(a.Slot, b.Slot),
			cmp.Compare(a.Name, b.Name), cmp.Compare(a.Fingerprint, b.Fingerprint))
	}
	slices.SortFunc(tasks, byNeed)
	slices.SortFunc(revived, byNeed)

	var sentences []string
	if len(revived) > 0 {
		sentences = append(sentences, summarize(revived, "key", "back, but not in the last state of the lost cluster"))
	}
	if len(tasks) > 0 {
		sentences = append(sentences, summarize(tasks, "key", "not restored"))
	}
	return append(revived, tasks...), strings.Join(sentences, " ")
}

// restoreMethod returns how a missing key can be brought back, and the advice for the user.
func (f inputs) restoreMethod(slot, fp string, k model.LostKey) (Need, string) {
	for _, inv := range f.s.Keys[slot] {
		if inv.List().Has(fp) {
			return OpenSlot, "It was on the token when the backup was created. Activate the slot, so that the node can check that."
		}
	}

	destination, file, _ := strings.Cut(k.Stored, "/")
	where := "the lost cluster stored in " + destination
	if destination == "" {
		where = "people keep at the place on the recovery sheet"
	}

	switch {
	case k.Offered:
		return Decide, "Only another history of the cluster has it. Continue the restore with the keys of other histories (--other-keys), or dismiss it."
	case f.awaitsGuards(slot, fp):
		return Decide, fmt.Sprintf("It was only on tokens in %s mode, and waits for such a token. "+
			`To restore it to a less protected one, name it in "keyferry backup restore", which needs a security officer.`, k.Guard)
	case k.Latest.Outdated && k.Stored != "":
		return OtherBackup, fmt.Sprintf("The uploaded backup has earlier names or certificates. Open %s, which %s.", file, where)
	case k.Latest.Outdated:
		return OtherBackup, fmt.Sprintf("The uploaded backup has earlier names or certificates. Open the newest backup of %s, "+
			"or else select the key in the uploaded one.", k.Latest.Node)
	case k.Uploaded:
		return RestoreKey, "It is in the uploaded backup."
	case k.Stored != "":
		return OtherBackup, fmt.Sprintf("It is not in the uploaded backup. Open %s, which %s. "+
			"A later backup of that node may have it, too.", file, where)
	case k.Bound:
		return VendorBackup, "Keyferry could not copy it from its HSM, so it is in no backup of Keyferry. Restore it with the tools of the HSM."
	case k.Latest.Node != "" && k.Latest.Node != f.after.From:
		return OtherBackup, fmt.Sprintf("It is not in the uploaded backup. Open the newest backup of %s, or an older one if its slot was closed.", k.Latest.Node)
	}

	return OtherBackup, "It is not in the uploaded backup: its slot was closed, or only another node had it. Open an older backup, or one of another node."
}

// awaitsGuards reports whether a slot has tokens, and none of them is guarded well enough for a key.
func (f inputs) awaitsGuards(slot, fp string) bool {
	nodes := slices.Collect(maps.Keys(f.s.Slots[slot].Seats))
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(node string) bool { return !f.s.WeakensKey(slot, node, fp) })
}

func (f inputs) accounts() (tasks []Task, summary string) {
	for _, name := range f.s.StillClosed() {
		tasks = append(tasks, Task{Name: name, Need: Enable, Text: "Enable it, or remove it if the person has left."})
	}
	return tasks, summarize(tasks, "account", "disabled since the cluster was restored")
}

func (f inputs) clients() (tasks []Task, summary string) {
	for _, name := range f.s.ClientsClosedByEvents() {
		c := f.s.Clients[name]
		verb := "open"
		text := "Open it, or revoke it if it was revoked after the backup."
		if c.OnNodes {
			verb = "new-code"
			text = "Create a new PIN for it, or revoke it if it was revoked after the backup."
		} else if c.PKCS11 {
			verb = "new-code"
			text = "Create a new enrollment code for it, or revoke it if it was revoked after the backup."
		} else if !c.OpenUntil.IsZero() && !c.Ended() {
			verb = "close"
			text = "It was closed before, or open for a period. Keep it closed, or revoke it if it was revoked after the backup."
		}
		tasks = append(tasks, Task{Name: name, Slot: c.Slot, Need: Resume, Text: text, Command: command("clients", verb, name)})
	}
	return tasks, summarize(tasks, "client", "closed by the restore")
}

// nodes counts members, because new machines may have other names. A slot is to have as many tokens as before.
func (f inputs) nodes() (tasks []Task, summary string) {
	members := slices.DeleteFunc(slices.Sorted(maps.Keys(f.s.Nodes)), func(name string) bool { return f.s.Nodes[name].Status != model.Connected })
	if n := len(f.after.Nodes) - len(members); n > 0 {
		summary = fmt.Sprintf("The cluster has %d of its %s.", len(members), acts.Plural(len(f.after.Nodes), "node"))
		tasks = append(tasks, Task{Name: acts.Plural(n, "more node"), Need: Join,
			Text: fmt.Sprintf("The lost cluster had %s. If one of those machines still exists, move its data directory away before it joins. "+
				"Keep that directory until all keys are back: it has the codes of generated slots.", some(f.after.Nodes))})
	}

	for _, lost := range f.lostSlots() {
		slot := f.s.Slots[lost.Label]
		if len(slot.Seats) == 0 || len(slot.Vacant) == 0 { // a slot without any token has its own item
			continue
		}
		for _, node := range members {
			if _, seated := slot.Seats[node]; !seated {
				summary = cmp.Or(summary, "Some slots have fewer tokens than before.")
				tasks = append(tasks, Task{Name: node, Node: node, Slot: lost.Label, Need: CreateSlot,
					Text: fmt.Sprintf("It has no token in this slot, which has %d of its %d tokens.", len(slot.Seats), len(slot.Seats)+len(slot.Vacant))})
			}
		}
	}

	if copies := f.copies(); len(copies) > 0 {
		return append(tasks, copies...), cmp.Or(summary, "Some tokens lack keys that they had.")
	}
	return tasks, summary
}

// owner stays open until a person dismisses it: no node can see who has the certificate.
func (f inputs) owner() (tasks []Task, summary string) {
	if !f.after.NewOwner {
		return nil, ""
	}
	add := func(name, text string) { tasks = append(tasks, Task{Name: name, Need: Distribute, Text: text}) }
	if clients := slices.Sorted(maps.Keys(f.s.Clients)); len(clients) > 0 {
		add(fmt.Sprintf("Clients (%s)", some(clients)), "They verify the nodes with it.")
	}
	add("Browsers and monitoring", "They verify WebConf and the metrics with it.")
	add("Auditors and backup operators", "They verify new audit logs, backups, packages and receipts with it. Older files still need the old certificate.")
	return tasks, "The cluster has a new owner certificate."
}

// summarize returns a sentence such as "2 slots are not ready: ca, tls."
func summarize(tasks []Task, noun, state string) string {
	var names []string
	for _, t := range tasks {
		names = append(names, t.Name)
	}
	verb := "are"
	if len(tasks) == 1 {
		verb = "is"
	}
	return fmt.Sprintf("%s %s %s: %s.", acts.Plural(len(tasks), noun), verb, state, some(names))
}

// some lists the first names, and counts the others.
func some(names []string) string { return text.Some(names, 5) }

// backup waits until the keys are restored: coverage counts only the cluster's keys, so it is complete while all are missing.
func (f inputs) backup() (tasks []Task, summary string) {
	slots, _ := f.slots()
	if keys, _ := f.keys(); len(keys) > 0 || (len(slots) > 0 && !f.after.ItemDismissed(model.ItemSlots)) {
		return []Task{{Name: "Slots and keys", Need: Wait, Text: "Finish these items first. A backup has only the keys that are on the tokens."}},
			"No backup has the restored keys yet."
	}

	c := catalog.Of(f.s)
	if c.Complete() {
		return nil, ""
	}
	if c.Unproved {
		return []Task{{Name: "Recovery code and smart cards", Need: Wait, Text: "Finish these items first."}}, "No backup counts yet."
	}
	if c.Guards != catalog.Good && c.Guards != catalog.Local {
		tasks = append(tasks, Task{Name: "Accounts and settings", Need: BackUp, Text: "No stored backup has them as they are now."})
	}

	for _, node := range c.Codes {
		tasks = append(tasks, Task{Name: node, Need: BackUp, Text: "No stored backup has the current authentication codes of this node."})
	}

	for _, l := range c.Incomplete {
		tasks = append(tasks, Task{Name: l.Node, Slot: l.Slot, Need: BackUp, Text: l.Gap() + " Raise the module's limit for the results of a search."})
	}

	for _, k := range c.With(catalog.Missing, catalog.Outdated) {
		t := Task{Name: cmp.Or(k.Label, acts.Short(k.Fingerprint)), Slot: k.Slot, Fingerprint: k.Fingerprint,
			Need: BackUp, Text: "No stored backup has this key as it is now."}
		switch k.Cause {
		case catalog.Closed:
			t.Need = OpenSlot
			t.Text = "Its slot was closed before a backup was created. Activate it until there is one."
		case catalog.FailedDrill:
			t.Text = "It has failed in a drill. Create a backup, and run a drill with it."
		case catalog.NoCards:
			t.Text = "Too few smart cards are left to open backups. Choose the cards again."
		case catalog.Stays, catalog.NoWrap, catalog.NoTrial, catalog.NoRelay, catalog.Refused:
			t.Text = "Its HSM does not give it to a backup. Back it up with the tools of the HSM, and dismiss this item."
		}

		tasks = append(tasks, t)
	}

	return tasks, "The restored cluster is not completely in a backup yet."
}

// Locate adds the restore plan of the lost cluster to the keys in the backup that was uploaded. from is the node that created it.
func Locate(lost *state.State, from string, uploaded []model.FoundKey) []model.FoundKey {
	lost = new(*lost)
	lost.Backup.Recheck = model.Recheck{} // the recovery code has just opened a backup
	at := map[[2]string]int{}
	for i, k := range uploaded {
		at[[2]string{k.Slot, k.Fingerprint}] = i
	}

	for _, k := range catalog.OfKeys(lost) {
		i, has := at[[2]string{k.Slot, k.Fingerprint}]
		if !has {
			i = len(uploaded)
			uploaded = append(uploaded, model.FoundKey{Slot: k.Slot, Fingerprint: k.Fingerprint, Label: k.Label})
		}

		f := &uploaded[i]
		f.Latest = catalog.Latest(lost, k, from)
		f.Latest.Outdated = f.Latest.Outdated && has
		if k.DrillFailed { // the new HSM may take it
			source, _ := catalog.SourceOf(lost, k.Slot, k.Fingerprint, from)
			k.Backup = source.Backup
		}
		if k.Backup.File == "" || (!has && k.Unchecked.File != "") { // a backup on a node is lost with it
			k.Backup = catalog.LastKnown(lost, k)
		}
		if k.Backup.File != "" && (!has || (f.Latest.Outdated && k.Restorable())) {
			f.Stored = k.Backup.Target + "/" + k.Backup.File // a carried backup has no destination
		}
	}

	return uploaded
}
