package words

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

var keysOnlyMark = Mark{Tone: Warn, Icon: "warn", Word: "Passed for keys only"}

// DrillMark shows the result of one drill.
func DrillMark(d model.Drill) Mark {
	switch catalog.OutcomeOf(d) {
	case catalog.DrillOpenedOnly:
		return Mark{Tone: Warn, Icon: "warn", Word: "Restore not proved"}
	case catalog.DrillPartial:
		return Mark{Tone: Mute, Icon: "check", Word: "Some slots verified"}
	case catalog.DrillKeysOnly:
		return keysOnlyMark
	case catalog.DrillPassed:
		return Mark{Tone: OK, Icon: "ok", Word: "Passed"}
	case catalog.DrillIncomplete:
		return Mark{Tone: Warn, Icon: "warn", Word: "Incomplete"}
	}
	return Mark{Tone: Bad, Icon: "bad", Word: "Failed"}
}

// DrillVerdict sums up the drills with the current recovery code and cards, and returns the last of them, or nil.
// It says "Passed" only if they have verified each key.
func DrillVerdict(v backups.View) (Mark, *model.Drill) {
	i := slices.IndexFunc(v.Drills, v.IsCurrent)
	if i < 0 {
		return Mark{Tone: Mute, Icon: "wait", Word: "None with this recovery code"}, nil
	}

	last := &v.Drills[i]
	keys := v.Coverage.Drilled
	switch {
	case !keys.Known || !last.Good():
		return DrillMark(*last), last
	case v.Coverage.Restoring || keys.Verified+keys.Untested == 0:
		return Mark{Tone: Mute, Icon: "wait", Word: "None with the current keys"}, last
	case keys.Untested == 0 && v.DrilledKeysOnly():
		return keysOnlyMark, last
	case keys.Untested == 0:
		return Mark{Tone: OK, Icon: "ok", Word: "Passed"}, last
	}

	word := fmt.Sprintf("%d of %s verified", keys.Verified, Plural(keys.Verified+keys.Untested, "key"))
	if len(keys.Failed)+len(keys.Missed)+len(keys.Overdue) > 0 {
		return Mark{Tone: Warn, Icon: "warn", Word: word}, last
	}
	return Mark{Tone: Mute, Icon: "check", Word: word}, last
}
