package fsm

import (
	"maps"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// asRehearsal returns a state as that of a rehearsal.
func asRehearsal(s *state.State) *state.State {
	rehearsal := *s
	rehearsal.Backup.After = &model.Restored{Rehearsal: true}
	return &rehearsal
}

func refusedAsRehearsal(err error) bool {
	return err != nil && model.AsError(err).Reason == "rehearsal"
}

func actOnPayments(name string) *commands.BeginAct {
	return &commands.BeginAct{ID: "act-9", Act: name, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys}
}

func TestRehearsalRefusesWhatIsNoPartOfARestore(t *testing.T) {
	live := play(t, new(state.State), historyWith(step{"node1", anna, testRecoveryCode("one", "")})...)
	export := &commands.CloseExport{Slot: "payments"}
	for name, st := range map[string]step{
		"a command":           {"node1", anna, export},
		"a request for it":    asks("approval-9", "node1", anna, export),
		"an export":           {"node1", anna, actOnPayments(model.ActExport)},
		"a backup":            {"node1", console, actOnPayments(commands.ActBackupCreate)},
		"an unknown act":      {"node1", anna, actOnPayments("key.publish")},
		"a node's report":     {"node1", daemon1, &commands.FinishRestore{}},
		"a new recovery code": {"node1", anna, testRecoveryCode("two", live.Backup.Code.Digest())},
	} {
		if _, err := try(t, live, st); refusedAsRehearsal(err) {
			t.Errorf("%s in a real cluster: %v", name, err)
		}
		if _, err := try(t, asRehearsal(live), st); !refusedAsRehearsal(err) {
			t.Errorf("%s in a rehearsal: %v", name, err)
		}
	}

	play(t, asRehearsal(live), step{"node1", anna, testRecoveryCode("one", "")}, step{"node1", anna, actOnPayments("backup.open")}, person("newcomer"))
}

func TestRehearsalAllowsTheStepsOfARestore(t *testing.T) {
	s := asRehearsal(play(t, new(state.State), historyWith()...))
	s.Clients = nil // they stay closed
	steps := s.RestoreSteps()
	if len(steps) < 3 {
		t.Fatalf("the steps: %v", steps)
	}

	for _, st := range steps {
		for _, cmd := range []commands.Command{st.Cmd, asks("approval-9", "node1", anna, st.Cmd).cmd} {
			if err := rules.CheckRehearsal(s, cmd); err != nil {
				t.Errorf("%s, as %s: %v", st.What, cmd.Kind(), err)
			}
		}
	}
}

// The log of a rehearsal from an earlier release can have any command.
func TestRehearsalOfProtocol7Replays(t *testing.T) {
	s := asRehearsal(play(t, new(state.State), historyWith()...))
	older := s.Nodes["node2"]
	older.Protocol = 7
	s.Nodes = maps.Clone(s.Nodes)
	s.Nodes["node2"] = older

	play(t, s, step{"node1", anna, actOnPayments(commands.ActBackupCreate)})
}
