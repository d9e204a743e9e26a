package certpages

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/crlwatch"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A WatchedView is the data of the page of the CRLs that are signed elsewhere.
type WatchedView struct {
	Lists []crlwatch.Status
	Slots []base.Choice // whose keys the user may manage
}

// Mark returns the state of a list.
func (WatchedView) Mark(w crlwatch.Status) words.Mark { return watchedMark(w) }

func watchedMark(w crlwatch.Status) words.Mark {
	switch {
	case w.Expired:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Expired"}
	case w.Due:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Expires soon"}
	}
	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Valid"}
}

func watchedPage(c *base.Call) error { return showWatched(c, nil) }

func showWatched(c *base.Call, f *base.Form) error {
	s := c.Glance()
	v := WatchedView{Lists: crlwatch.Statuses(s.State, "", s.Now)}
	for _, slot := range slices.Sorted(maps.Keys(s.State.Slots)) {
		if c.May(model.MayManageKeys, slot) {
			v.Slots = append(v.Slots, base.Choice{Value: slot, Words: slot})
		}
	}
	return c.Show(base.Page{Name: "crlwatch", Title: "Watched CRLs", Nav: "/certificates", Form: f, Data: v})
}

func watchCRL(c *base.Call) error {
	f := c.ReadForm("watch")
	from := crlwatch.Source{File: c.Files["file"], Address: f.Text("address")}
	w, err := c.Member.CRLWatch.Watch(c.Request().Context(), c.Caller(), f.Text("slot"), from)
	if err != nil && from.Address == "" {
		return c.ShowAgain(f, "file", err, showWatched)
	}
	if err != nil {
		return c.ShowAgain(f, "address", err, showWatched)
	}
	return c.Done(paths.WatchedCRLs, "Slot "+w.Slot+" watches the CRL of "+w.Issuer+".")
}

func unwatchCRL(c *base.Call) error {
	f := c.ReadForm("stop")
	if err := c.Member.CRLWatch.Unwatch(c.Request().Context(), c.Caller(), f.Text("slot"), f.Text("issuer")); err != nil {
		return c.ShowAgain(f, "", err, showWatched)
	}
	return c.Done(paths.WatchedCRLs, "The slot no longer watches this CRL.")
}
