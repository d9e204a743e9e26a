package explore

import (
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// setUp creates three nodes with both slots, an administrator and a recovery code.
func setUp(w *world.World) error {
	if err := world.PrepareSoftHSM(w.Dir); err != nil { // the reader for cards
		return err
	}

	first, err := w.NewMachine(world.NodeNames[0])
	if err != nil {
		return err
	}

	w.Members = []*world.Machine{first}
	w.Owner = first
	var begun struct{ Code string }
	if err := w.ChangeInto(&begun, first, "", "", "init"); err != nil {
		return err
	}

	anna := world.Person{Role: "security-officer", Password: newPassword(0)}
	form := url.Values{"code": {begun.Code}, "name": {"anna"}, "password": {anna.Password}, "again": {anna.Password}}
	if _, err := first.Browse("anna", "/setup", form); err != nil {
		return err
	}

	w.People["anna"] = anna
	if err := createRecoveryCode(w, first); err != nil {
		return err
	}

	for _, slot := range world.SlotNames {
		w.Slots[slot] = world.SlotSettings{Sync: "automatic"}
		if err := createSlot(w, first, slot); err != nil {
			return err
		}
	}

	if err := deliverCodes(w, first); err != nil {
		return err
	}

	for _, name := range world.NodeNames[1:] {
		if err := addNode(w, world.Target{Step: world.Step{Node: name}}); err != nil {
			return err
		}
	}

	if err := w.Settle(); err != nil {
		return err
	}
	return w.CheckReviews(world.Target{}) // the first step is compared with this state
}

// deliverCodes registers the explorer as an application, so that Keyferry writes the codes of the slots into files. The explorer needs them
// to read the tokens whose code no single person knows: a generated one, or one that custodians share.
func deliverCodes(w *world.World, m *world.Machine) error {
	// A slot without settings in the record and without tokens no longer exists.
	slots := slices.DeleteFunc(slices.Clone(world.SlotNames), func(slot string) bool { return w.Slots[slot].Sync == "" && len(w.Seated(slot)) == 0 })
	args := []string{"apps", "add", world.Application, "--slot", strings.Join(slots, ","), "--codes", "file", "--domain=false"}
	// The code of a shared slot is delivered only with this option.
	if hasCustodians(w, world.Target{}) {
		args = append(args, "--manual-codes")
	}
	_, err := w.Change(m, "", "", args...)
	return err
}
