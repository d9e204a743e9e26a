package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/status/paths"
)

var codeKnown = define(Kind{Code: "code_known_to_former_application", severity: Warn, Plain: true,
	Says:   "A former application knows the authentication code of slot {subject} on {node}.",
	plural: "Former applications know the authentication codes of {subjects} on {nodes}.",
	remedy: "It can use the keys until that code is changed."})

// formerAppProblems reports the tokens whose code an application knows, although it has lost the slot.
func (v *Situation) formerAppProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		reported := map[string]bool{}
		for _, app := range v.State.FormerApps(label) {
			if reported[app.Node] {
				continue
			}
			reported[app.Node] = true

			p := codeKnown.problem(app.Node, label).withLink(v.PageOn(app.Node, paths.SlotToken(label)), "Show slot")
			switch {
			case !app.Generated:
				p = p.addRemedy(`Change it with "keyferry slots change-code %s".`, text.ShellWord(label))
			case v.State.Slots[label].Seats[app.Node].AwaitsNewCode():
				p = p.addRemedy("%s replaces it as soon as the slot is active there.", app.Node)
			default:
				p = p.addRemedy(`If no program depends on it, run "keyferry slots rotate-code %s" on %s.`, text.ShellWord(label), app.Node)
			}
			list = append(list, p)
		}
	}
	return list
}

var softwareGetsKeys = define(Kind{Code: "software_token_gets_keys", severity: Warn, Plain: true,
	Says:   "The software token of {node} gets the keys of an HSM in slot {subject}.",
	plural: "Software tokens of {nodes} get the keys of HSMs in {subjects}.",
	remedy: `It did so before the upgrade. A security officer allows it with "keyferry slots level SLOT 1 --node NODE", ` +
		`or stops further keys with the level "none".`})

// consentProblems reports the software tokens that get keys from HSMs only because they did so before the upgrade.
func (v *Situation) consentProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		seats := v.State.Slots[label].Seats
		for _, node := range slices.Sorted(maps.Keys(seats)) {
			if seats[node].Consent == model.ConsentAssumed {
				list = append(list, softwareGetsKeys.problem(node, label).withLink(paths.Slot(label)+"/level", "Show security levels"))
			}
		}
	}
	return list
}
