package coverage

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

// The owner's wrapping key is the last choice: what it wraps stays within one family of devices, and its shares open it.

// TestKey returns a wrapping key as tokens know it.
func TestKey(k model.WrappingKey) hsm.WrappingKey {
	return hsm.WrappingKey{Name: k.Name, Public: k.Public, Blob: k.Blob}
}

// BackupUnder returns the wrapping key that a node's backups of a slot need; zero if the recovery code and cards are enough.
func BackupUnder(slot model.Slot, node string) model.WrappingKey {
	if seat := slot.Seats[node]; slot.HasWrappingKey(node) && (!ForBackups(seat) || FailsTrial(seat.Wrapping)) {
		return slot.WrappingKey()
	}
	return model.WrappingKey{}
}

// DeviceWith describes what a restore needs for keys under a wrapping key.
func DeviceWith(k model.WrappingKey) string {
	return fmt.Sprintf("a %s with the wrapping key %s (shares: %s)", hsm.DevicesOf(k.Name), k.Name, k.Holders)
}

// NoWrappingKey returns why a wrapping key is of no use to the tokens of some nodes, with the remedy. It is empty if they have it, or if
// none of them could.
func NoWrappingKey(slot model.Slot, nodes ...string) string {
	families := map[string]bool{}
	for _, node := range nodes {
		families[slot.Seats[node].Family] = true
	}

	k := slot.WrappingKey()
	switch {
	case families[""] && (len(families) == 1 || k.ID == ""), slot.Domain.ID != "":
		return ""
	case k.ID == "" && len(families) > 1:
		return fmt.Sprintf("%s have different kinds of HSMs, which cannot share a wrapping key: use devices of one kind", ListOf(nodes))
	case k.ID == "":
		return `the slot has no wrapping key: load the same one into each device, and choose it on the slot's page or with "keyferry slots wrapping-key"`
	}

	for _, node := range nodes {
		if why := slot.Seats[node].NoWrappingKey; why != "" {
			return node + ": " + why
		} else if !slot.HasWrappingKey(node) {
			return node + " has not tested the wrapping key yet, which it does while the slot is active there"
		}
	}
	return ""
}
