package review

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// describeOpenExport says what follows from opening an export. The comparison of access names the recipient.
func (c *comparison) describeOpenExport(cmd *commands.OpenExport) {
	c.add(Final, "An exported key cannot be taken back", "Closing the export or destroying the key here does not affect the recipient's copy.")
	c.add(Next, "Check the fingerprint", "Compare it with the one that you compute from the other system's own copy of its public key.")
	if level := state.LeavesLevel(c.Before, cmd.Slot); level > 0 {
		c.warn(fmt.Sprintf("Slot %s has tokens of security level %d, and Keyferry cannot know how the recipient protects keys.", cmd.Slot, level))
	}

	for _, e := range c.After.Exports {
		if e.Slot == cmd.Slot && e.Recipient == cmd.Recipient && !e.Approved && strings.HasPrefix(e.By, model.ByAccount+"/") {
			c.add(Next, "Another person must export", "No policy asks for an approval, so you cannot also carry out the export.")
		}
	}
}

// describeExport names the recipient of an act of export.
func (c *comparison) describeExport(act *commands.BeginAct) {
	key := act.Keys.Items()[0]
	for _, e := range c.Before.Exports {
		if e.Slot == act.Slot && e.Fingerprint == act.Recipient {
			c.add(Final, "Key "+cmp.Or(key.Label, key.Fingerprint), "It is given to the recipient %s, and cannot be taken back. "+
				"The key lists that recipient from now on, even if the export fails.", explain.Recipient(e.Recipient, e.Fingerprint))
		}
	}
}
