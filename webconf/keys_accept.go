package webconf

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

// Users either accept that keys which cannot be copied stay where they are, or replace them.

func acceptKey(c *call, d coverage.KeyDetails) error {
	f := c.readForm("accept")
	if f.text("reason") == "" {
		f.fail("reason", "Enter a reason, so that others can later see why the key stays there.")
		return showKey(c, f)
	}
	if err := c.m.Keys.Accept(c.Request().Context(), c.actor, d.Slot, d.Key.Fingerprint, f.text("reason")); err != nil {
		return c.again(f, "reason", err, showKey)
	}
	return c.done(paths.Key(d.Slot, d.Key.Fingerprint), fmt.Sprintf("Accepted: the key %s stays on %s.", situation.KeyName(d.Key), words.And(d.Holders)))
}

func reportKeyAgain(c *call) error {
	slot, fp := c.theKey()
	if err := c.m.Keys.ReportAgain(c.Request().Context(), c.actor, slot, fp); err != nil {
		return err
	}
	return c.done(paths.Key(slot, fp), "The key is reported again where nodes or backups lack it.")
}

// acceptKeys accepts the selected keys of a list. Each is named by its fingerprint and its slot.
func acceptKeys(c *call) error {
	f := c.readForm("accept")
	keys, path, list := f.Values["key"], "/coverage", newCoveragePage
	if f.text("list") == "/keys" {
		path, list = "/keys", newKeysPage
	}
	if len(keys) == 0 {
		f.fail("", "Select at least one key.")
	}
	if len(keys) > coverageRows {
		f.fail("", "At most %d keys can be accepted at once.", coverageRows)
	}
	if f.text("reason") == "" {
		f.fail("reason", "Enter a reason, so that others can later see why the keys stay there.")
	}
	if !f.ok() {
		return c.showKeyList(list, path, f)
	}
	for i, name := range keys {
		fp, slot, _ := strings.Cut(name, " ")
		if err := c.m.Keys.Accept(c.Request().Context(), c.actor, slot, fp, f.text("reason")); err != nil {
			if err := f.blame("", err); err != nil {
				return err
			}
			if i > 0 {
				f.fail("", "%s before that one %s accepted.", words.Plural(i, "key"), map[bool]string{true: "was", false: "were"}[i == 1])
			}
			return c.showKeyList(list, path, f)
		}
	}
	return c.done(path, fmt.Sprintf("Accepted: %s %s there.", words.Plural(len(keys), "key"), map[bool]string{true: "stays", false: "stay"}[len(keys) == 1]))
}
