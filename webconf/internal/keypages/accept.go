package keypages

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Keys that cannot be copied are reported as missing on other nodes and in backups. To "accept" such a key is to record, with a reason, that
// it stays where it is, which ends those reports. The alternatives are in remedies.go.

func acceptKey(c *base.Call, d coverage.KeyDetails) error {
	f := c.ReadForm("accept")
	if f.Text("reason") == "" {
		f.Fail("reason", "Enter a reason, so that others can later see why the key stays there.")
		return ShowKey(c, f)
	}
	if err := c.Member.Keys.Accept(c.Request().Context(), c.Caller(), d.Slot, d.Key.Fingerprint, f.Text("reason")); err != nil {
		return c.ShowAgain(f, "reason", err, ShowKey)
	}
	return c.Done(paths.Key(d.Slot, d.Key.Fingerprint), fmt.Sprintf("Accepted: the key %s stays on %s.", situation.KeyName(d.Key), words.And(d.Holders)))
}

func reportKeyAgain(c *base.Call) error {
	slot, fp := c.KeyInPath()
	if err := c.Member.Keys.ReportAgain(c.Request().Context(), c.Caller(), slot, fp); err != nil {
		return err
	}
	return c.Done(paths.Key(slot, fp), "The key is reported again where nodes or backups lack it.")
}

// acceptKeys accepts the selected keys of a list. Each is named by its fingerprint and its slot.
func acceptKeys(c *base.Call) error {
	f := c.ReadForm("accept")
	keys := f.Values["key"]
	byNode := f.Text("list") != paths.Keys
	if len(keys) == 0 {
		f.Fail("", "Select at least one key.")
	}
	if len(keys) > base.CoverageRows {
		f.Fail("", "At most %d keys can be accepted at once.", base.CoverageRows)
	}

	if f.Text("reason") == "" {
		f.Fail("reason", "Enter a reason, so that others can later see why the keys stay there.")
	}
	if !f.OK() {
		return showKeyList(c, byNode, f)
	}

	for i, name := range keys {
		fp, slot, _ := strings.Cut(name, " ")
		if err := c.Member.Keys.Accept(c.Request().Context(), c.Caller(), slot, fp, f.Text("reason")); err != nil {
			if err := f.Blame("", err); err != nil {
				return err
			}
			if i > 0 {
				f.Fail("", "%s before that one %s accepted.", words.Plural(i, "key"), map[bool]string{true: "was", false: "were"}[i == 1])
			}
			return showKeyList(c, byNode, f)
		}
	}

	return c.Done(keysPath(byNode), fmt.Sprintf("Accepted: %s %s there.", words.Plural(len(keys), "key"), map[bool]string{true: "stays", false: "stay"}[len(keys) == 1]))
}
