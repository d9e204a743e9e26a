package catalog

import (
	"reflect"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestEarlierBackupNeedsTheCardsOfItsTime(t *testing.T) {
	anna := model.BackupCard{Point: []byte{1}, Holder: "anna", Share: 1}
	bert := model.BackupCard{Point: []byte{2}, Holder: "bert", Share: 2}
	gone := model.BackupCard{Point: []byte{3}, Holder: "carl", Share: 2}
	b := model.Backup{
		Cards:   model.BackupCards{Need: 1, Known: []model.BackupCard{anna, bert}},
		Earlier: []model.EarlierKey{{Opens: "code alone"}, {Opens: "before bert", Need: 1, Cards: []model.BackupCard{anna, gone}}},
	}

	closed := Key{Slot: "root", Earlier: true, earlierOpens: "before bert"}
	keys := []Key{{Slot: "issuing"}, {Slot: "old", Earlier: true, earlierOpens: "code alone"}, closed, closed}
	want := []EarlierCards{{Slot: "root", Need: 1, Holders: []string{"anna"}}}
	if got := EarlierCardsOf(b, keys); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
