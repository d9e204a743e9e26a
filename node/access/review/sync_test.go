package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestSettingsAndMissingKeys(t *testing.T) {
	automatic := withoutKey(healthy(3), "node3", firstKey)
	byHand := withSync(automatic, model.SyncPolicy{})
	for _, c := range []struct {
		name  string
		state *state.State
		to    model.SyncPolicy
		kind  Kind
		want  string
	}{
		{"copying begins", byHand, model.SyncPolicy{Mode: model.Automatic}, Next, "1 key (key-0001) will be copied there now."},
		{"it needs a release", byHand, model.SyncPolicy{Mode: model.OnApproval}, Next, "will wait for release"},
		{"it ends", automatic, model.SyncPolicy{Mode: model.ByHand}, Keys, "will need a package file"},
		{"the node is left out", automatic, model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2"}}, Keys, "node3 is left out"},
		{"no key is missing", healthy(3), model.SyncPolicy{Mode: model.ByHand}, Keys, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkSays(t, dryRun(t, c.state, setSync(c.to)), c.kind, "Missing on node3", c.want)
		})
	}
}

func TestReviewSaysWhyAKeyHasToWait(t *testing.T) {
	s := withSync(healthy(3), model.SyncPolicy{})
	s.Keys[slot]["node3"] = model.Inventory{}
	r := dryRun(t, s, setSync(model.SyncPolicy{Mode: model.Automatic}))
	checkSays(t, r, Next, "Missing on node3", "cannot be copied there yet: node3 has not listed its keys")
}

func TestCopyingCertificatesWithoutAKey(t *testing.T) {
	p := model.SyncPolicy{Mode: model.Automatic, Certificates: true}
	const subject = "Certificates without a key in slot " + slot
	checkSays(t, dryRun(t, healthy(2), setSync(p)), Keys, subject, "programs may trust them")
	checkSays(t, dryRun(t, withSync(healthy(2), p), setSync(p)), Keys, subject, "")
}
