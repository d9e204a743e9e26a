package review

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// describeRecipients names the other systems that keep their copy of a key which is destroyed.
func (c *comparison) describeRecipients(fingerprint string) {
	for _, e := range state.ExportedKeys(c.Before, fingerprint) {
		was := "was"
		if e.Result != model.Done {
			was = "may have been"
		}
		c.add(Next, "Copy of the recipient "+e.Recipient, "The key %s exported to %s. That copy is not destroyed.", was,
			explain.Recipient(e.Recipient, e.Fingerprint))
	}
}
