package words

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

func TestDrillVerdict(t *testing.T) {
	for want, c := range map[string]struct {
		opens string
		keys  catalog.Drilled
	}{
		"Passed":                       {"code", catalog.Drilled{Known: true, Verified: 2}},
		"1 of 2 keys verified":         {"code", catalog.Drilled{Known: true, Verified: 1, Untested: 1}},
		"None with the current keys":   {"code", catalog.Drilled{Known: true}},
		"None with this recovery code": {"old code", catalog.Drilled{Known: true, Untested: 2}},
	} {
		v := backups.View{Opens: "code", Drills: []model.Drill{{Proved: 1, Opens: c.opens}}, Coverage: backups.Coverage{Drilled: c.keys}}
		if got, _ := DrillVerdict(v); got.Word != want {
			t.Errorf("%q, want %q", got.Word, want)
		}
	}
}

func TestNewestBackupDecidesOnAccounts(t *testing.T) {
	for want, made := range map[string]int64{"Passed": 1, "Passed for keys only": 3} {
		v := backups.View{Opens: "code", Coverage: backups.Coverage{Drilled: catalog.Drilled{Known: true, Verified: 1}},
			Drills: []model.Drill{{Opens: "code", Made: time.Unix(made, 0), KeysOnly: true}, {Opens: "code", Made: time.Unix(2, 0)}}}
		if got, _ := DrillVerdict(v); got.Word != want {
			t.Errorf("%q, want %q", got.Word, want)
		}
	}
}

func TestDrillMark(t *testing.T) {
	for want, d := range map[string]model.Drill{
		"Failed":               {Failed: 1, Absent: 1, OpenedOnly: 1, Partial: true, KeysOnly: true},
		"Incomplete":           {Absent: 1, OpenedOnly: 1, Partial: true, KeysOnly: true},
		"Restore not proved":   {OpenedOnly: 1, Partial: true, KeysOnly: true},
		"Some slots verified":  {Partial: true, KeysOnly: true},
		"Passed for keys only": {KeysOnly: true},
		"Passed":               {Absent: 1, Excused: 1},
	} {
		if got := DrillMark(d).Word; got != want {
			t.Errorf("%+v is shown as %q, want %q", d, got, want)
		}
	}
}
