package keycmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
)

// remedyRows lists the ways to bring a key that cannot be copied to other nodes, with their commands.
func remedyRows(d api.GetKeyResponse, row func(...any)) {
	slot := text.ShellWord(d.Slot)
	key := text.ShellWord(d.Key.Label)
	if d.Key.Label == "" {
		key = d.Key.Fingerprint
	}

	way := func(title string, lines ...string) {
		row("")
		row(title)
		for _, line := range lines {
			row("   " + line)
		}
	}

	if r := d.Remedies; r != nil { // a node of 1.2.0 does not send them
		way("1. Adopt a clone, which is in no backup either:", cloneSteps(d, slot)...)
		if r.ImportOn != "" {
			way("2. Import the original key file:", fmt.Sprintf("keyferry keys import %s FILE", slot))
		} else {
			way("2. Import the original key file:", "This is not possible now, because "+r.NoImport+".")
		}
		way("3. Roll over to a new key, on "+d.Holders[0]+":", rolloverSteps(d, slot, key)...)
	}
	way("Or accept that the key stays where it is:", fmt.Sprintf("keyferry keys accept %s %s --reason TEXT", slot, key))
}

func cloneSteps(d api.GetKeyResponse, slot string) []string {
	steps := []string{"Copy the key to the other HSMs with their maker's tools. Keyferry finds it in any token of the slot."}
	if nodes := d.Remedies.WithoutSlot; len(nodes) > 0 {
		steps = append(steps, fmt.Sprintf("On %s, take over the cloned token: keyferry slots create %s --serial NUMBER", text.And(nodes), slot))
	}
	return steps
}

// rolloverHints returns what to settle before the new key is created. old is the key, as an argument.
func rolloverHints(d api.GetKeyResponse, slot, old string) (hints []string) {
	r := d.Remedies
	if r.Successor != nil {
		return nil
	}

	if d.Key.Class == model.PrivateKey && !r.Certified {
		hints = append(hints, "To have the new certificate start from the current one, first import that, and show this key again:",
			fmt.Sprintf("keyferry keys import-certificate %s %s FILE", slot, old),
			"Otherwise check the purpose in this command, because no certificate shows it:")
	}
	if r.NotAllowed {
		allow := fmt.Sprintf(`A security officer first has to allow %s in the slot, with "keyferry slots purposes".`, model.NewKeyUse(r.Purpose))
		return append([]string{allow}, hints...)
	}
	return hints
}

// rolloverSteps returns the steps of a rollover that are left. old is the key, as an argument.
func rolloverSteps(d api.GetKeyResponse, slot, old string) (steps []string) {
	r := d.Remedies
	steps = rolloverHints(d, slot, old)
	next := text.ShellWord(r.NewLabel)
	if r.Successor != nil {
		next = text.ShellWord(r.Successor.Label)
	} else if d.Key.Class == model.PrivateKey {
		steps = append(steps, fmt.Sprintf("keyferry keys create %s %s --type %s --purpose %s", slot, next, r.NewType, r.Purpose))
	} else {
		steps = append(steps, fmt.Sprintf("keyferry keys create %s %s --type %s", slot, next, typeName(d)))
	}

	switch {
	case r.Successor != nil || !r.Certified:
	case r.Root:
		steps = append(steps, fmt.Sprintf("keyferry keys certify %s %s --like %s", slot, next, old))
	default:
		steps = append(steps, fmt.Sprintf("keyferry keys request %s %s --like %s", slot, next, old),
			fmt.Sprintf("keyferry keys import-certificate %s %s FILE", slot, next))
	}

	if r.Root {
		steps = append(steps, fmt.Sprintf("keyferry keys sign-request %s %s --link %s >new-with-old.pem", slot, old, next),
			fmt.Sprintf("keyferry keys sign-request %s %s --link %s >old-with-new.pem", slot, next, old))
	}
	return append(steps, "Then switch your program to the key "+next+".")
}
