package world

import (
	"slices"

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

type EscrowList struct {
	Masters []struct{ Fingerprint string } `json:"master_keys"`
	Keys    []struct {
		Fingerprint string
		Master      string `json:"master_key"`
	}
}

func (e EscrowList) IsMaster(k *Key) bool {
	return slices.Contains(e.Masters, struct{ Fingerprint string }{k.Fingerprint})
}

// MasterOf returns the master key of a key in escrow, or nil.
func (w *World) MasterOf(v *View, k *Key) *Key {
	for _, e := range v.Escrow.Keys {
		if e.Fingerprint == k.Fingerprint {
			return w.Find(func(m *Key) bool { return m.Kind == p11child.Master && m.Label == e.Master })
		}
	}
	return nil
}

// checkEscrow: a key stays in escrow until a person removes it from there.
func (w *World) checkEscrow(v *View) error {
	if k := w.Find(func(k *Key) bool { return k.Escrowed && w.MasterOf(v, k) == nil }); k != nil {
		return w.Broken(SettingsDiffer, "%s is no longer in escrow", k)
	}
	return nil
}
