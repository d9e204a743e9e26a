package auditlog

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestHistoryBelongsToOneAccountOrClient(t *testing.T) {
	created := time.Date(2026, 3, 1, 12, 0, 0, 500e6, time.UTC)
	before := created.Add(-time.Millisecond)
	officer := model.By("account/anna")
	log := []model.Entry{
		{Seq: 1, Time: before, Actor: model.By("account/carl")},
		{Seq: 2, Time: before, Actor: officer, Object: "signing-client/carl"},
		{Seq: 3, Time: created, Actor: officer, Object: "signing-client/carl"},
		{Seq: 4, Time: created, Actor: officer, Object: "signing-client/carl2"},
		{Seq: 5, Time: created, Actor: model.By("account/carl")},
		{Seq: 6, Time: created, Actor: model.By("client/carl")},
		{Seq: 7, Time: created, Actor: model.By("console/carl")},
		{Seq: 8, Time: created, Actor: model.Actor{Kind: model.ByAccount, Name: "carl", Token: "ci.abcdefgh"}},
		{Seq: 9, Time: created, Act: model.ActUse, Object: "signing-client/carl", Detail: "sign at 2026-03-01T12:00:00Z with key a"},
		{Seq: 10, Time: created, Act: model.ActUse, Object: "signing-client/carl", Detail: "sign at 2026-03-01T11:59:59Z with key a"},
	}

	for name, c := range map[string]struct {
		filter Filter
		want   []uint64
	}{
		"the account":          {ActionsOf("carl", created), []uint64{5, 8}},
		"the client":           {HistoryOf("carl", created), []uint64{3, 6, 9}},
		"people with the name": {Filter{Who: "carl"}, []uint64{1, 5, 7, 8}},
		"the API token":        {Filter{Who: "ci.abcdefgh"}, []uint64{8}},
	} {
		f, err := ParseFilter(c.filter.Query()) // as a link carries it
		if err != nil {
			t.Fatal(err)
		}

		var got []uint64
		for _, e := range log {
			if f.Matches(e, "") {
				got = append(got, e.Seq)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the entries %v, want %v", name, got, c.want)
		}
	}
}
