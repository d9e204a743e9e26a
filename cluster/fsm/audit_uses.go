package fsm

import (
	"fmt"
	"maps"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func recordKeyUse(u *model.KeyUse, s *state.State, m model.Meta) {
	scope := model.NewScope(s.ExistingSlots([]string{u.Slot}), u.Key)
	if u.Operation == model.Signatures {
		scope.Related = model.RelatedSignature + u.Result
	}

	result := model.Done
	if u.BadCiphertext {
		result = model.Failed
	}

	m.Actor = model.Actor{Kind: model.ByClient, Name: u.Client}
	trail.Record(s, m, model.Entry{Act: model.ActUse, Object: "signing-client/" + u.Client, Result: result, Detail: u.Detail(), Scope: scope})

	if c, there := s.Clients[u.Client]; there && u.Operation == model.Signatures {
		c.Signed = cow.With(c.Signed, m.Node, model.Signed{Count: c.Signed[m.Node].Count + 1, Last: m.Time})
		s.Clients = cow.With(s.Clients, c.Name, c)
	}
}

func recordUseLimit(l *model.UseLimit, s *state.State, m model.Meta) {
	object := "node/" + m.Node
	who := "all clients with a record"
	if l.Client != "" {
		object = "signing-client/" + l.Client
		who = "the client"
	}

	trail.Record(s, m, model.Entry{Act: model.ActUseLimit, Object: object, Result: model.Refused, Alert: model.AlertDenied,
		Detail: fmt.Sprintf("the daily limit of recorded uses is reached: %s refuses %s until %s", m.Node, who, l.Until.UTC().Format(time.RFC3339))})
}

// applyReportUses also records the uses of a client that was revoked in the meantime.
func applyReportUses(c *commands.ReportUses, s *state.State, m model.Meta) error {
	if c.After != s.Delivered[m.Node] {
		return model.Refuse("uses-delivered", m.Node)
	}

	for _, item := range c.Items {
		switch {
		case item.Use != nil:
			recordKeyUse(item.Use, s, m)
		case item.Limit != nil:
			recordUseLimit(item.Limit, s, m)
		case item.Counts != nil:
			if err := applyReportSigned(item.Counts, s, m); err != nil {
				return err
			}
		default:
			trail.Record(s, m, model.Entry{Act: model.ActCountGap, Object: "node/" + m.Node, Result: model.Failed,
				Detail: "the node stopped unexpectedly, and last stored its counts at " + item.Gap.UTC().Format(time.RFC3339) +
					": later uses of keys may be missing from them"})
		}
		s.Delivered = cow.With(s.Delivered, m.Node, item.ID)
	}

	if len(s.Delivered) > 2*model.MaxNodes { // until then, a removed node that joins again repeats nothing
		s.Delivered = maps.Clone(s.Delivered)
		maps.DeleteFunc(s.Delivered, func(node, _ string) bool { return s.Nodes[node].Name == "" })
	}
	return nil
}
