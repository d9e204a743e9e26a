package auditpages

import (
	"fmt"
	"strconv"

	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Covering finds and verifies the first signature under an entry or a later one.
type Covering func(seq uint64) (c model.Checkpoint, ok bool, err error)

func coveringOf(c *base.Call) Covering {
	s := c.Glance().State.Whole() // a signature may be under a hidden entry
	return func(seq uint64) (model.Checkpoint, bool, error) { return c.Member.Trail.Covering(s, seq) }
}

// A seal is what vouches for an entry of the audit trail.
type seal struct {
	Mark words.Mark
	By   model.Checkpoint // the signature; zero: none yet
	Why  string           // why it is not good
}

// NewSeal judges an entry: its chain was computed again here, and a signature covers it.
func NewSeal(a audit.AuditStatus, seq uint64, cover Covering) seal {
	c, ok, err := cover(seq)
	switch {
	case a.Damage != "":
		return seal{words.Mark{Tone: words.Bad, Icon: "bad", Word: "Not verified"}, c, a.Damage}
	case seq < a.CheckedFrom || seq > a.CheckedTo:
		return seal{words.Mark{Tone: words.Mute, Icon: "wait", Word: "Not checked yet"}, model.Checkpoint{}, ""}
	case !ok:
		return seal{words.Mark{Tone: words.Mute, Icon: "wait", Word: "Not signed yet"}, model.Checkpoint{}, ""}
	case err != nil:
		return seal{words.Mark{Tone: words.Bad, Icon: "bad", Word: "Signature invalid"}, c, err.Error()}
	}
	return seal{words.Mark{Tone: words.OK, Icon: "check", Word: "Signed"}, c, ""}
}

type auditEntryView struct {
	AuditRow
	Before  string // hash before it
	EndedBy uint64 // entry that ends the act; 0: none
	BegunBy uint64
}

// auditEntryPage shows one entry with all that proves it.
func auditEntryPage(c *base.Call) error {
	seq, err := strconv.ParseUint(c.Param("seq"), 10, 63)
	if err != nil {
		return httperr.Invalid("%q is not an entry number", c.Param("seq"))
	}
	s := c.Glance()
	v, err := NewAuditEntryView(s, seq, coveringOf(c))
	if err != nil {
		return err
	}
	return c.Show(base.Page{Name: "auditentry", Title: fmt.Sprintf("Audit entry %d", seq), Nav: "/audit", Data: v})
}

// NewAuditEntryView returns the data of the page of one entry.
func NewAuditEntryView(s *situation.Situation, seq uint64, cover Covering) (auditEntryView, error) {
	e, ok := s.State.EntryAt(seq)
	if !ok {
		return auditEntryView{}, &model.Error{Code: model.NotFound, Message: fmt.Sprintf("the audit log has no entry %d, or has it only in its export", seq)}
	}
	v := auditEntryView{AuditRow: AuditRow{Entry: e, Seal: NewSeal(s.Audit, seq, cover)}, Before: s.State.AuditBase}
	v.AccountRemoved = auditlog.RemovalsAfter(s.State, seq).Of(e)
	if before, ok := s.State.Whole().EntryAt(seq - 1); ok {
		v.Before = before.Hash
	}
	if e.ActID != "" {
		for _, other := range s.State.Audit {
			switch {
			case other.ActID != e.ActID || other.Seq == e.Seq:
			case other.Result == model.Started:
				v.BegunBy = other.Seq
			default:
				v.EndedBy = other.Seq
			}
		}
	}
	return v, nil
}

// alertWords say why somebody should look at an entry.
var alertWords = map[string]string{
	model.AlertDenied:       "Not permitted",
	model.AlertLockout:      "Account locked",
	model.AlertCodeDiffers:  "Code changed by another program",
	model.AlertTrail:        "Audit log differs",
	model.AlertGap:          "Entries not sent",
	model.AlertSelfApproval: "Own request approved",
	model.AlertMisuse:       "Approval misused",
	model.AlertForged:       "Not sent by that node",
	model.AlertLoss:         "Most keys of a token missing",
	model.AlertHSM:          "HSM event",
	model.AlertEscrow:       "Copy in escrow failed",
}

// alertMark is the alert of an entry.
func alertMark(alert string) words.Mark {
	word := alert
	if w, ok := alertWords[alert]; ok {
		word = w
	}
	return words.Mark{Tone: words.Bad, Icon: "alert", Word: word}
}
