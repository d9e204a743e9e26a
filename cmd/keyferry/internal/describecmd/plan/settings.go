package plan

import (
	"strconv"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/node/members/settings"
)

// unitSuffixes make a number of a setting a duration.
var unitSuffixes = map[string]string{"seconds": "s", "minutes": "m", "hours": "h"}

func describeSettings(v settings.View) (d description.Settings) {
	fields := d.ByKey()
	for _, s := range v.Settings {
		field, known := fields[s.Key]
		switch {
		case !known: // the node is newer than this program
		case s.Set:
			*field = new(description.Setting(s.Value + unitSuffixes[s.Unit]))
		default:
			*field = new(description.Setting)
		}
	}
	return d
}

func (p *planner) planSettings() {
	want := p.want.Settings
	have := p.have.Settings.ByKey()
	values := map[string]string{}
	for key, field := range want.ByKey() {
		if *field == nil || sameSetting(key, value(*have[key]), **field) {
			*field = nil
			continue
		}
		values[key] = string(**field)
		*field = new(p.withUnit(key, **field))
	}

	p.addChange(Step{Stage: stageSettings, Object: "the settings", Differences: description.Compare(p.have.Settings, want),
		Call: calling(api.ChangeSettings, api.ChangeSettingsRequest{Values: values})})
}

// withUnit returns a time that a file gives as a bare number with the unit in which the node reads it.
func (p *planner) withUnit(key string, s description.Setting) description.Setting {
	if _, err := strconv.Atoi(string(s)); err != nil {
		return s
	}

	unit := find(p.cluster.Settings.Settings, func(v settings.Value) bool { return v.Key == key }).Unit
	return s + description.Setting(unitSuffixes[unit])
}

// sameSetting reports whether the node reads two texts as the same value, such as 1h and 60.
func sameSetting(key string, a, b description.Setting) bool {
	var first, second model.Settings
	valid := settings.Put(&first, key, string(a)) == nil && settings.Put(&second, key, string(b)) == nil
	return valid && first == second
}
