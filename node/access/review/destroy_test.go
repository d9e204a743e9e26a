package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestDestructionNamesTheRecipients(t *testing.T) {
	for _, c := range []struct{ key, result, want string }{
		{firstKey.Fingerprint, model.Done, `The key was exported to "cloud" (SHA-256 abc). That copy is not destroyed.`},
		{firstKey.Fingerprint, model.Started, "may have been exported"},
		{"another", model.Done, ""},
	} {
		e := model.Exported{Key: c.key, Slot: slot, Recipient: "cloud", Fingerprint: "abc", Result: c.result}
		s := changed(healthy(1), func(s *state.State) { s.Exported = map[string]model.Exported{e.Name(): e} })
		checkSays(t, dryRun(t, s, destroy(firstKey)), Next, "Copy of the recipient cloud", c.want)
	}
}
