package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Steps of a test history are one second apart.
func TestTurns(t *testing.T) {
	app := model.App{Name: "ca", Restart: model.Restart{Kind: model.RestartCommand, Target: "restart-ca"}}
	base := play(t, new(state.State), append(append(founding(), admission("node2", 2)...), step{"node1", anna, &commands.PutApp{App: app}})...)
	take := func(node, way string, seconds int) step {
		return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.TakeTurn{App: "ca", Way: way, Seconds: seconds}}
	}

	ran := func(ok bool) step {
		return step{"node2", daemon2, &commands.ReportRun{App: "ca", Run: model.Run{OK: ok}}}
	}
	on := func(nodes ...string) step {
		a := app
		a.Nodes = nodes
		return step{"node1", anna, &commands.PutApp{App: a}}
	}

	taken := take("node2", model.TurnSafe, 60)
	const busy, failed = "app-turn-taken ca node2", "app-failed ca node2"
	for name, c := range map[string]struct {
		before     []step
		safe, next string // why node1 is refused
	}{
		"free":                    {},
		"the other only waits":    {before: []step{take("node2", model.TurnWait, 60)}},
		"its own turn":            {before: []step{take("node1", model.TurnSafe, 60)}},
		"taken":                   {[]step{taken}, busy, busy},
		"taken by a person":       {[]step{take("node2", model.TurnNow, 60)}, busy, busy},
		"taken and changed":       {[]step{taken, on("node1", "node2")}, busy, busy},
		"came back":               {before: []step{taken, ran(true)}},
		"expired":                 {before: []step{take("node2", model.TurnSafe, 1)}},
		"failed":                  {[]step{taken, ran(false)}, failed, ""},
		"failed and fixed":        {before: []step{taken, ran(false), take("node2", model.TurnNext, 60), ran(true)}},
		"failed and taken off":    {before: []step{taken, ran(false), on("node1")}},
		"taken off and on":        {before: []step{taken, on("node1"), on()}},
		"its node left with turn": {before: []step{taken, {"node1", anna, &commands.RemoveNode{Node: "node2"}}}},
	} {
		s := play(t, base, c.before...)
		for way, want := range map[string]string{model.TurnSafe: c.safe, model.TurnNext: c.next, model.TurnNow: "", model.TurnWait: ""} {
			after, err := try(t, s, take("node1", way, 60))
			switch {
			case err != nil && reasonOf(err) != want, err == nil && want != "":
				t.Errorf("%s, %s: %v, want %q", name, way, err, want)
			case err == nil && after.Apps["ca"].Turns["node1"].Until.IsZero() != (way == model.TurnWait):
				t.Errorf("%s, %s: the turns are %+v", name, way, after.Apps["ca"].Turns)
			case len(after.Audit) != len(s.Audit):
				t.Errorf("%s, %s: the audit log has a new entry", name, way)
			}
		}
	}
}
