package change

import (
	"context"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/local"
)

type collector struct{ local.List }

func (*collector) Review(context.Context, *state.State, commands.Command, model.Actor) error {
	return nil
}

func TestChoiceSaysWhichCardsAreOnePerson(t *testing.T) {
	t.Parallel()
	s := new(state.State)
	var v backups.CardsView
	var checks []string
	for i, holder := range []string{"Anna", "Anna", "Bob", "Bob"} {
		k := model.BackupCard{Point: []byte{byte(i)}, Holder: holder}
		s.Backup.Cards.Known = append(s.Backup.Cards.Known, k)
		v.Cards = append(v.Cards, backups.CardView{Holder: holder, Check: k.Check()})
		checks = append(checks, k.Check())
	}

	var review collector
	ShowChoice(callers.Caller{Reviewer: &review}, s, v, 1, checks[:3])

	want := local.Consequence{Kind: local.Keys, Subject: "Cards of Anna", Text: "These count as one person: " + checks[0] + " and " + checks[1]}
	if got, _ := review.Take(); !slices.Equal(got, []local.Consequence{want}) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
