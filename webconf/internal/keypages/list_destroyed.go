package keypages

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// showDestroyed is the choice of the filter for destroyed keys. Only the page has it, because no node holds these keys.
const showDestroyed = "destroyed"

var destroyedColumns = []listing.Column[model.Destruction]{
	{Title: "Key", Key: "key", Compare: func(a, b model.Destruction) int { return listing.CompareNames(a.Key.Label, b.Key.Label) }},
	{Title: "Slot", Key: "slot", Compare: func(a, b model.Destruction) int { return listing.CompareNames(a.Slot, b.Slot) }},
	{Title: "Ordered", Key: "time", Compare: func(a, b model.Destruction) int { return a.Time.Compare(b.Time) }},
	{Title: "State", Key: "state", Compare: func(a, b model.Destruction) int { return b.Open() - a.Open() }},
}

func destroyedPage(c *base.Call, byNode bool) error {
	filter, err := readKeyFilter(c, "")
	if err != nil {
		return err
	}
	filter.Show = showDestroyed

	r, err := readKeyRequest(c, filter, byNode)
	if err != nil {
		return err
	}
	return c.Show(NewDestroyedPage(c.Glance(), r, base.Shown(c, c.Member.Keys.Destroyed())))
}

// NewDestroyedPage returns the list of keys with those that are destroyed everywhere, and what each node has reported.
func NewDestroyedPage(s *situation.Situation, r KeyRequest, all []model.Destruction) base.Page {
	f := r.Filter
	text := query.Parse(f.Text)
	selected := slices.DeleteFunc(slices.Clone(all), func(d model.Destruction) bool {
		_, onNode := d.Nodes[f.Node]
		return (f.Slot != "" && d.Slot != f.Slot) || (f.Node != "" && !onNode) || (f.Text != "" && !text.In(d.Key.Label+" "+d.Key.ID+" "+d.Key.Fingerprint))
	})

	list := listing.New(r.List, selected, base.CoverageRows, destroyedColumns...)
	t := KeyTable{KeyFilterForm: newKeyFilterForm(s, r), SomeDestroyed: len(all) > 0, Destroyed: &list}
	return base.Page{Name: "keys", Title: "Destroyed keys", Nav: paths.Keys, Guide: "keys-and-certificates#destroy-a-key", Live: true, Data: t}
}
