package commands

import (
	"maps"

	"github.com/keyferry/keyferry/cluster/model"
)

// RecordNotices changes the ledger. The leader proposes it; Version keeps a former leader from undoing what the next one wrote.
type RecordNotices struct {
	Version    uint64                  `json:"version"` // of the ledger that it changes
	Recipients []model.NoticeRecipient `json:"recipients"`
	Put        []model.Notice          `json:"put,omitempty"`
	Drop       []string                `json:"drop,omitempty"` // keys
}

func (c *RecordNotices) Kind() string               { return "notices.record" }
func (c *RecordNotices) Describe() (string, string) { return "notifications", "" }

func (c *RecordNotices) Validate() error {
	if err := model.CheckEach(c.Put, model.Notice.Validate); err != nil {
		return err
	}
	for _, r := range c.Recipients {
		if err := model.Check(
			model.CheckRecipients([]string{r.Name}),
			model.CheckNames("nodes of a recipient", r.Nodes, model.MaxNodes),
			model.CheckSeverity(r.Severity),
			model.CheckText("sender", r.By, model.MaxText),
			model.CheckInstant("time of the delivery", r.Delivered),
			model.CheckInstant("time of the next attempt", r.Next),
		); err != nil {
			return err
		}
	}
	return model.Check(
		model.CheckRange("number of recipients", len(c.Recipients), 0, model.MaxRecipients),
		model.CheckRange("number of notices", len(c.Put)+len(c.Drop), 0, model.MaxNoticeChanges),
	)
}

// NoticesAfter returns the ledger after a change.
func NoticesAfter(l model.Notices, c *RecordNotices) (model.Notices, error) {
	if c.Version != l.Version {
		return l, model.Refuse("notices-changed")
	}

	next := model.Notices{Version: l.Version + 1, List: map[string]model.Notice{}}
	if len(c.Recipients) > 0 {
		next.Recipients = c.Recipients
	}

	maps.Copy(next.List, l.List)
	for _, key := range c.Drop {
		delete(next.List, key)
	}

	for _, n := range c.Put {
		next.List[n.Key()] = n
	}

	switch {
	case len(next.List) > model.MaxNotices:
		return l, model.Refuse("notices-full", model.MaxNotices)
	case len(next.List) == 0:
		next.List = nil // as a snapshot has it
	}
	return next, nil
}
