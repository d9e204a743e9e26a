package node

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/audit/hsmevents"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// ownHSMs returns this node's report on its HSMs.
func (m *Member) ownHSMs(ctx context.Context, now bool) []hsms.HSM {
	list := []hsms.HSM{}
	nicknames := map[string]string{}
	for _, e := range m.Modules.Entries() {
		nicknames[e.Name] = e.Nickname
		if !m.node.registry.Runs(e.Name) {
			list = append(list, hsms.HSM{Module: e.Name, Nickname: e.Nickname, Library: e.Library, Disabled: e.Disabled, Problem: e.Problem, Tokens: []hsms.Token{}})
		}
	}

	for _, mod := range m.Modules.List(ctx, now) {
		h := hsms.HSM{Module: mod.Name, Nickname: nicknames[mod.Name], Library: mod.Path, Version: mod.Info.Version,
			Manufacturer: mod.Info.Manufacturer, Model: mod.Info.Description, Up: mod.Problem == "", Problem: mod.Problem, Tokens: []hsms.Token{}}
		for _, t := range mod.Tokens {
			if t.Model != "" {
				h.Manufacturer = cmp.Or(t.Manufacturer, h.Manufacturer)
				h.Model = t.Model
				h.Firmware = t.Firmware
			}
			if t.Use == modules.UseFree {
				continue
			}
			h.Tokens = append(h.Tokens, hsms.Token{Serial: t.Serial, Label: t.Label, Slot: t.Slot, Admin: t.Use == modules.UseAdmin, Connected: true,
				Open: t.LoggedIn, Untested: t.Slot != "" && t.LoggedIn && mod.Tested.IsZero(), Task: m.certificateTask(t.Slot),
				Manufacturer: t.Manufacturer, Model: t.Model, Firmware: t.Firmware})
		}

		list = append(list, h)
	}

	m.addAbsentTokens(list)
	return list
}

// addAbsentTokens adds the tokens of slots that their modules do not show, as they were last seen.
func (m *Member) addAbsentTokens(list []hsms.HSM) {
	devices, err := hsmevents.LastSeen(m.host.Store)
	if err != nil {
		m.host.Log.Warn("tokens that are not connected cannot be described", "error", err)
		return
	}

	slots := m.State().Slots
	for _, label := range slices.Sorted(maps.Keys(slots)) {
		seat := slots[label].Seats[m.Name()]
		d := devices.Of(label, seat.Module, seat.Serial)
		i := slices.IndexFunc(list, func(h hsms.HSM) bool { return h.Module == seat.Module })
		if d.Model == "" || i < 0 || slices.ContainsFunc(list[i].Tokens, func(t hsms.Token) bool { return t.Serial == seat.Serial }) {
			continue
		}
		list[i].Tokens = append(list[i].Tokens, hsms.Token{Serial: seat.Serial, Slot: label,
			Manufacturer: d.Manufacturer, Model: d.Model, Firmware: d.Firmware})
	}
}

// certificateTask returns the most urgent certificate that a slot needs, or nil.
func (m *Member) certificateTask(slot string) *hsms.Task {
	tasks := m.Issuing.Tasks(slot)
	if slot == "" || len(tasks) == 0 {
		return nil
	}
	i := max(0, slices.IndexFunc(tasks, func(t issuing.Task) bool { return t.Ends.IsZero() })) // a key without one is of no use yet
	return &hsms.Task{Label: tasks[i].Label, Key: tasks[i].Fingerprint, Renew: !tasks[i].Ends.IsZero()}
}
