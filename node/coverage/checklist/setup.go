package checklist

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
)

// applies reports whether the checklist has an item. Those of this file are left out unless the lost cluster had such a thing.
func (f inputs) applies(item string) bool {
	switch item {
	case model.ItemProtection:
		return len(f.after.Setup.Protectors) > 0
	case model.ItemDestinations:
		return len(f.after.Setup.Destinations) > 0
	case model.ItemRecipients:
		return len(f.after.Setup.Recipients) > 0
	case model.ItemProvider:
		return f.s.Provider.Issuer != ""
	case model.ItemCRLs:
		return len(f.s.ActiveCRLs()) > 0
	case model.ItemAccess:
		return slices.ContainsFunc(f.lostSlots(), func(l model.LostSlot) bool { return len(l.Access.Tokens) > 0 })
	case model.ItemClosed:
		return slices.ContainsFunc(f.lostSlots(), model.LostSlot.WasClosed)
	}
	return true
}

// protectors describes what can protect a node key. A plain file has the strength 0.
var protectors = map[string]struct {
	strength        int
	words, argument string
}{
	model.ByCredential: {1, "a passphrase from a file", "passphrase"},
	model.ByTPM:        {1, "a TPM", "tpm"},
	model.ByPassphrase: {2, "a passphrase", "passphrase"},
}

// protection compares each node with the lost one of its name. Nodes with new names are paired with the rest, the best protected first.
func (f inputs) protection() (tasks []Task, summary string) {
	members := slices.Sorted(maps.Keys(f.s.Nodes))
	before := f.after.Setup.Protectors
	had := func(node string) int { return protectors[before[node]].strength } // the strength of protection on the lost node
	has := func(node string) int { return protectors[f.s.Nodes[node].Protector].strength }
	absent := slices.DeleteFunc(slices.Sorted(maps.Keys(before)), func(node string) bool { return slices.Contains(members, node) })
	slices.SortStableFunc(absent, func(a, b string) int { return had(b) - had(a) })
	slices.SortStableFunc(members, func(a, b string) int { return has(b) - has(a) })

	for _, node := range members {
		lost := node
		if had(node) == 0 && !slices.Contains(f.after.Nodes, node) && len(absent) > 0 {
			lost = absent[0]
			absent = absent[1:]
		}
		if by := protectors[before[lost]]; has(node) < by.strength {
			tasks = append(tasks, Task{Name: node, Node: node, Need: Protect, Command: command("protect", by.argument),
				Text: fmt.Sprintf("The lost %s protected its stored codes with %s.", lost, by.words)})
		}
	}

	return tasks, summarize(tasks, "node", "less protected than before")
}

func (f inputs) destinations() (tasks []Task, summary string) {
	for _, name := range slices.Sorted(maps.Keys(f.after.Setup.Destinations)) {
		lost := f.after.Setup.Destinations[name]
		t := Task{Name: name}
		now, added := f.s.Destinations[name]
		switch known, stored := f.used(name, lost.Address); {
		case stored, lost.Node == "" && !added: // or a person has removed it
			continue
		case lost.Secret != "" && now.Secret == lost.Secret:
			t.Need = ChangeDestination
			t.Text = "Its access key is in no backup. Enter it again."
			if now.PublicKey != "" {
				t.Text = "Its SSH key is in no backup. Save it again, and give the server the new key."
			}
			t.Command = command("backup destinations create --help")
		case known || added:
			t.Need = TestDestination
			t.Text = "It has no backup of the restored cluster. Test it, and back up."
			t.Command = command("backup test", name)
		default:
			t.Need = AddDestination
			t.Text = onlyConfigured(lost)
			t.Command = command("backup destinations create --help")
		}

		tasks = append(tasks, t)
	}

	return tasks, summarize(tasks, "destination", "not getting backups")
}

// used reports whether a node has a destination with a name or an address, and whether one has stored a backup there since the restore.
func (f inputs) used(name, address string) (known, stored bool) {
	for _, runs := range f.s.Backup.Runs {
		for _, r := range runs {
			if r.Target == name || (address != "" && r.Address == address) {
				known = true
				stored = stored || !r.Good.Before(f.after.Time.Truncate(time.Second))
			}
		}
	}
	return known, stored
}

func onlyConfigured(lost model.LostOutbound) string {
	return fmt.Sprintf("The configuration file of the lost %s had %s. Add it again with this name.", lost.Node, cmp.Or(lost.Address, "it"))
}

func (f inputs) recipients() (tasks []Task, summary string) {
	for _, name := range slices.Sorted(maps.Keys(f.after.Setup.Recipients)) {
		t := Task{Name: name, Command: command("notifications recipients create --help")}
		lost := f.after.Setup.Recipients[name]
		switch now, added := f.s.Recipients[name]; {
		case lost.Secret != "" && now.Secret == lost.Secret:
			t.Need = ChangeRecipient
			t.Text = "Its password or URL is in no backup. Enter it again."
		case lost.Node != "" && !added && !slices.ContainsFunc(f.s.Notices.Recipients, func(r model.NoticeRecipient) bool { return r.Name == name }):
			t.Need = AddRecipient
			t.Text = onlyConfigured(lost)
		default:
			continue
		}
		tasks = append(tasks, t)
	}

	return tasks, summarize(tasks, "recipient", "not getting notifications")
}

// provider waits until the identity provider is saved again, which takes its client secret.
func (f inputs) provider() (tasks []Task, summary string) {
	if p := f.s.Provider; f.s.HeldByRestore(p.Saved.Time) {
		tasks = append(tasks, Task{Name: p.Issuer, Need: ChangeProvider, Command: command("people provider set", p.Issuer),
			Text: "Its client secret is in no backup. Enter it again, and register the redirect addresses of new nodes at the provider."})
	}
	return tasks, "Company accounts cannot log in."
}

// crls lists the CRLs that wait for a confirmation. It covers only keys that are restored: the item for keys covers the others.
func (f inputs) crls() (tasks []Task, summary string) {
	for _, l := range f.s.ActiveCRLs() {
		if f.s.Unconfirmed(l) {
			tasks = append(tasks, Task{Name: cmp.Or(f.after.Slots[l.Slot].Keys[l.Key].Label, acts.Short(l.Key)), Slot: l.Slot, Fingerprint: l.Key,
				Need: ConfirmCRL, Text: "Import its last published CRL, or confirm that there is no later one.",
				Command: command("keys crl import", l.Slot, l.Key, "FILE")})
		}
	}
	return tasks, summarize(tasks, "CRL", "not signed or served")
}

// held returns what nodes leave undone until the checklist is finished, because it could not be taken back.
func (f inputs) held() []string {
	list := []string{"deleting old backups and audit files"}
	add := func(what string, applies func(model.Slot) bool) {
		labels := slices.DeleteFunc(slices.Sorted(maps.Keys(f.s.Slots)), func(label string) bool { return !applies(f.s.Slots[label]) })
		if len(labels) > 0 {
			list = append(list, what+" in "+some(labels))
		}
	}

	ordered := map[string]bool{}
	for _, d := range f.s.Destroyed {
		for _, n := range d.Nodes {
			ordered[d.Slot] = ordered[d.Slot] || (n.Time.IsZero() && f.s.HeldByRestore(d.Time))
		}
	}

	add("making keys non-extractable", func(s model.Slot) bool {
		return s.Sync.Seal || f.awaitsSealing(s.Label)
	})
	add("replacing authentication codes by schedule", func(s model.Slot) bool { return s.RotateEvery > 0 })
	add("following deletions", func(s model.Slot) bool { return s.Sync.Deletions > 0 })
	add("destroying keys by earlier orders", func(s model.Slot) bool { return ordered[s.Label] })
	return list
}

// awaitsSealing reports whether an extractable key of a slot has an order to become non-extractable.
func (f inputs) awaitsSealing(label string) bool {
	if !state.MayHaveSealOrders(f.s, label) {
		return false
	}

	for _, inv := range f.s.Keys[label] {
		for h := range inv.List().Values() {
			if _, ordered := state.SealOrderOf(f.s, label, h); ordered && h.Extractable {
				return true
			}
		}
	}
	return false
}

// command returns a command line, with its arguments quoted for a shell.
func command(name string, args ...string) string {
	for _, arg := range args {
		name += " " + text.ShellWord(arg)
	}
	return "keyferry " + name
}
