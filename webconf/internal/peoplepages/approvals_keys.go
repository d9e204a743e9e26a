package peoplepages

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/overview"
)

// Keys that do not travel before a person has said so.

// waitingKeys are keys of one slot that wait for the same decision.
type waitingKeys struct {
	Slot  string
	Keys  []keysync.WaitingKey // that are listed
	All   int                  // there are
	Nodes []string             // that lack some of them
	Seen  string               // names all of them, for a button that is about all

	Do                string // release, restore or keep
	ID, Title, Effect string
	Head              base.TableHead
	May, MayDelete    bool
	Sent              *base.Form // if it was refused
	Back              string     // the page that has led here, and where a release ends
}

// AllWaitingKeys groups the keys that wait by slot and by decision.
func AllWaitingKeys(waiting []keysync.Waiting, f *base.Form, may func(model.Permission, string) bool) (list []waitingKeys) {
	for _, slot := range waiting {
		add := func(keys []keysync.WaitingKey, do, title, where, next, effect string) {
			if len(keys) == 0 {
				return
			}
			w := newWaitingKeys(slot.Slot, keys)
			w.Do, w.ID, w.Title, w.Effect = do, overview.KeysAnchor(do, slot.Slot), title, effect
			if f.Value("slot") == slot.Slot {
				w.Sent = f.Of(do)
			}
			w.May, w.MayDelete = may(model.MaySynchronize, slot.Slot), may(model.MayManageKeys, slot.Slot)
			if w.Head = base.Columns(w.ID+"-h", "Select|pick", "Key", "Fingerprint|extra", where, next+"|loose"); !w.May {
				w.Head.Headings = w.Head.Headings[1:]
			}
			list = append(list, w)
		}
		restored := "A restored key is copied back automatically."
		if slot.Mode == model.ByHand {
			restored = "The next package file can copy a restored key back."
		}
		add(slot.Deletions, "keep", "Deleted on one node", "Deleted on", "What happens next",
			"Keys that you keep can be copied back to the node where they were deleted.")
		add(slot.Releases, "release", "Awaiting release", "For", "From", "")
		add(slot.Removed, "restore", "Removed on a node", "Removed on", "Other nodes", restored+" To destroy a key everywhere, open its page.")
	}
	return list
}

// More counts those that are not listed.
func (w waitingKeys) More() int { return w.All - len(w.Keys) }

func newWaitingKeys(slot string, keys []keysync.WaitingKey) waitingKeys {
	w := waitingKeys{Slot: slot, Keys: keys[:min(len(keys), keypages.PlannedRows)], All: len(keys)}
	h := sha256.New()
	fmt.Fprintf(h, "%q\n", slot)
	for _, k := range keys {
		fmt.Fprintf(h, "%s %s\n", k.Key.Fingerprint, strings.Join(k.Nodes, " "))
		for _, n := range k.Nodes {
			if !slices.Contains(w.Nodes, n) {
				w.Nodes = append(w.Nodes, n)
			}
		}
	}
	slices.Sort(w.Nodes)
	w.Seen = hex.EncodeToString(h.Sum(nil)[:16])
	return w
}

func releaseKeys(c *base.Call) error {
	return decideWaiting(c, "release", func(w keysync.Waiting) []keysync.WaitingKey { return w.Releases }, c.Member.Sync.Release, func(d keysync.Decided) string {
		return fmt.Sprintf("%s in slot %s released for %s.", words.Plural(d.Keys, "key"), d.Slot, words.And(d.Nodes))
	})
}

func restoreKeys(c *base.Call) error {
	return decideWaiting(c, "restore", func(w keysync.Waiting) []keysync.WaitingKey { return w.Removed }, c.Member.Sync.Restore, func(d keysync.Decided) string {
		return fmt.Sprintf("%s in slot %s can now be copied back to %s.", words.Plural(d.Keys, "key"), d.Slot, words.And(d.Nodes))
	})
}

func deletedKeys(w keysync.Waiting) []keysync.WaitingKey { return w.Deletions }

func keepKeys(c *base.Call) error {
	return decideWaiting(c, "keep", deletedKeys, c.Member.Sync.Keep, func(d keysync.Decided) string {
		for _, fp := range d.Fingerprints {
			if _, removed := c.Member.State().Keys[d.Slot][d.Nodes[0]].Gone[fp]; removed {
				return fmt.Sprintf("%s of slot %s %s on the other nodes. Copying them back to %s needs approval: restore them on this page.",
					words.Plural(d.Keys, "key"), d.Slot, stay(d.Keys), words.And(d.Nodes))
			}
		}
		return fmt.Sprintf("%s of slot %s %s on the other nodes and can be copied back to %s.", words.Plural(d.Keys, "key"), d.Slot, stay(d.Keys), words.And(d.Nodes))
	})
}

func followDeletions(c *base.Call) error {
	return decideWaiting(c, "keep", deletedKeys, c.Member.Sync.FollowNow, func(d keysync.Decided) string {
		return fmt.Sprintf("The other nodes now delete %s in slot %s, as %s did.", words.Plural(d.Keys, "key"), d.Slot, words.And(d.Nodes))
	})
}

func stay(n int) string {
	if n == 1 {
		return "stays"
	}
	return "stay"
}

// decideWaiting does what somebody has decided about waiting keys. "All" means those that the page showed: what has
// come since nobody has seen.
func decideWaiting(c *base.Call, name string, of func(keysync.Waiting) []keysync.WaitingKey,
	do func(context.Context, callers.Caller, keysync.Choice) (keysync.Decided, error), done func(keysync.Decided) string) error {
	f := c.ReadForm(name)
	choice := keysync.Choice{Slot: f.Value("slot"), Keys: f.Values["key"], Nodes: f.Values["to"], All: f.Text("all") != ""}
	waiting := c.Member.Sync.Waiting()
	switch {
	case choice.All:
		choice.Keys = nil
		if now := waitingIn(waiting, choice.Slot, of); now.Seen != f.Text("seen") {
			f.Fail("", "The list of keys for slot %s has changed since you opened the page, so nothing was done. Check the current list.", choice.Slot)
			f.Status = http.StatusConflict
		}
	case len(choice.Keys) == 0:
		f.Fail("", "Select at least one key.")
	}
	if f.Values.Has("nodes") && len(choice.Nodes) == 0 {
		f.Fail("", "Select at least one node.")
	}
	if !f.OK() {
		return showApprovals(c, f)
	}
	d, err := do(c.Request().Context(), c.Caller(), choice)
	if err != nil {
		return c.ShowAgain(f, "", err, showApprovals)
	}
	if name == "release" {
		return c.Done(afterRelease(f.Value("back"), waiting, d), done(d))
	}
	return c.Done(paths.Approvals, done(d))
}

// afterRelease returns the page on which a person goes on: the one that has led to the release, else the list while more keys wait there,
// else the slot. before is what waited before the release.
func afterRelease(back string, before []keysync.Waiting, d keysync.Decided) string {
	waited := 0
	for _, w := range before {
		waited += len(w.Releases) + len(w.Removed) + len(w.Deletions)
	}

	switch {
	case back != "":
		return base.LocalPath(back)
	case waited > d.Keys:
		return paths.Approvals
	}
	return paths.Slot(d.Slot)
}

func waitingIn(list []keysync.Waiting, slot string, of func(keysync.Waiting) []keysync.WaitingKey) waitingKeys {
	for _, w := range list {
		if w.Slot == slot {
			return newWaitingKeys(slot, of(w))
		}
	}
	return waitingKeys{}
}
