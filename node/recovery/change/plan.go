// Package change guides a change of the recovery code or of the smart cards for backups. It stores no progress: what is left follows
// from the replicated state, so anybody can continue after an interruption. Where the state cannot show that a key is in a new backup,
// the earlier secrets must be kept.
package change

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/domains"
)

// A Plan says what is left of the last change of the recovery code or the smart cards, and what another one would need.
type Plan struct {
	Left     []Task   `json:"left,omitempty"`
	Finished bool     `json:"finished"`          // there was a change, and no step of it is left
	Retired  []string `json:"retired,omitempty"` // the recovery codes and cards that open no new backups
	Destroy  bool     `json:"destroy"`           // there are such, no key depends on them, and new backups are on another machine
	Verdict  string   `json:"verdict"`           // what to do with them, in words
	Another  []Task   `json:"another,omitempty"` // what another change would need

	Code     bool            `json:"recovery_code"`         // continuing needs the recovery code
	Previous bool            `json:"previous_code"`         // and the previous one
	Spare    bool            `json:"spare_code,omitempty"`  // the spare code of the previous one can be given in its place
	Slots    []string        `json:"spare_codes,omitempty"` // the slots whose spare codes can stand in for the previous code and cards
	Cards    *restore.Opened `json:"cards,omitempty"`       // a slot waits for smart cards: give their answers to this opened backup
}

// Of returns the plan for a state, which may be a view. offline names the nodes that do not answer.
func Of(s *state.State, offline []string) Plan {
	p := Plan{Retired: retired(s.Backup), Another: survey{s, offline, true}.tasks()}
	for _, label := range locked(s) {
		p.Code = true
		p.Previous = p.Previous || needsPrevious(s, label)
		switch d := s.Labeled(label).Domain; {
		case d.HasSpare():
			p.Slots = append(p.Slots, label)
		case backups.OpensWithSpare(d.Sealed) && needsPrevious(s, label):
			p.Spare = true
		}
	}

	for _, slot := range s.Slots {
		needs := domains.OfficerNeeds(domains.OfficerLocks(slot, s.Backup), s.Backup)
		p.Code = p.Code || needs.Code
		p.Previous = p.Previous || needs.Previous
		p.Spare = p.Spare || needs.Spare
	}

	if len(s.Backup.Earlier) == 0 && !p.Code {
		p.Verdict = "No change of the recovery code or the smart cards is recorded."
		return p
	}

	p.Left = survey{s, offline, false}.tasks()
	if whole := s.Whole(); whole != s && len(survey{whole, offline, false}.tasks()) > len(p.Left) {
		p.Left = append(p.Left, Task{Kind: Hidden, Text: "Slots that you cannot see are not finished. Root on a node can list them with \"keyferry backup change\"."})
	}

	switch p.Finished = !p.Open(); {
	case !p.Finished:
		p.Verdict = "The change is not finished. Keep all recovery codes and cards that you still have."
	case len(p.Retired) == 0:
		p.Verdict = "The change is finished. The recovery code and all cards are still in use, so destroy none of them."
	case slices.ContainsFunc(p.Left, func(t Task) bool { return t.Kind == Download }):
		p.Verdict = "The nodes have finished the change, but their new backups would be lost with them. " +
			"Keep what was replaced until a new backup has left the nodes, and for any keys below."
	case slices.ContainsFunc(p.Left, func(t Task) bool { return t.Kind == Carried }):
		p.Verdict = "The change is finished, but the new backups away from the nodes count only on a person's word. " +
			"Keep what was replaced until you have checked that they are there, and for any keys below."
	case len(p.Left) > 0:
		p.Verdict = "The change is finished, but keep what was replaced for as long as you need what is listed below."
	default:
		p.Destroy = true
		p.Verdict = "The change is finished, and you may destroy what was replaced. " +
			"You then give up the older backups and downloads, with any destroyed keys and old audit files that only they have."
	}
	return p
}

// Open reports whether a step is left whose end Keyferry can see.
func (p Plan) Open() bool {
	return slices.ContainsFunc(p.Left, func(t Task) bool { return t.Kind != Keep && t.Kind != Download && t.Kind != Carried })
}

// locked returns the slots whose domains must be relocked, including removed ones.
func locked(s *state.State) []string {
	return slices.DeleteFunc(s.Labels(), func(label string) bool {
		d := s.Labeled(label).Domain
		return d.ID == "" || d.Opens(s.Backup)
	})
}

func needsPrevious(s *state.State, label string) bool {
	return s.Labeled(label).Domain.Sealed.Code != s.Backup.Code.Digest()
}

func retired(b model.Backup) (list []string) {
	seen := map[string]bool{b.Code.Digest(): true}
	for _, e := range b.Earlier {
		if !seen[e.Code] {
			seen[e.Code] = true
			list = append(list, codeWords(e.Code))
		}
		for _, k := range e.Cards {
			if !seen[k.Check()] && !b.Cards.InUse(k.Point) {
				seen[k.Check()] = true
				list = append(list, fmt.Sprintf("the card %s of %s, unless it also activates slots", k.Check(), k.Holder))
			}
		}
	}

	return list
}

func codeWords(digest string) string {
	return "the recovery code with the check value " + model.CheckValue(digest)
}

// OneLoss says what the loss of one card costs if all holders are needed, or returns "".
func OneLoss(v backups.CardsView) string {
	cards := map[string]int{}
	for _, k := range v.Cards {
		if k.Used && !k.Lost {
			cards[k.Holder]++
		}
	}
	single := slices.DeleteFunc(v.Holders(), func(name string) bool { return cards[name] > 1 })
	if len(cards) != v.Need || len(single) == 0 {
		return ""
	}
	return "Every holder is needed, and there is no spare card for " + text.And(single) + ". If one such card is lost, " +
		"nobody can restore the keys in these backups, and the keys of a key domain without a spare code never reach a new token or backup. " +
		"Add a holder or spare cards."
}
