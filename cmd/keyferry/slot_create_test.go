package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
)

func TestSlotFor(t *testing.T) {
	t.Parallel()
	n := newLoneNode(t)
	n.start()
	n.must("", "init", "--name", "test")

	for args, want := range map[string]string{
		"plain":                   "generated automatic",
		"root --for offline-root": "manual approval new-ca ca",
		"own --for escrow --mode generated --sync files --allow ca": "generated manual ca",
	} {
		n.must("correct horse 1\n", strings.Fields("slots create "+args)...)
		list := answerOf[api.ListSlotsResponse](n, "slots", "list")
		s := list.Slots[slices.IndexFunc(list.Slots, func(s model.Slot) bool { return s.Label == strings.Fields(args)[0] })]
		if got := strings.Join(append([]string{s.Seats[list.Node].Mode, s.Sync.Mode}, s.Settings.Uses...), " "); got != want {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}

	for flag, want := range map[string]string{"--for": "one of root-ca", "--allow": `no purpose "fun"`} {
		if _, err := n.keyferry("", "slots", "create", "other", flag, "fun"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s fun: %v", flag, err)
		}
	}
}
