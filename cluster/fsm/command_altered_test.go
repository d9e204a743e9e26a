package fsm

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/testenv"
)

// A member can send any command that is valid, and a panic in apply would stop every node, also after a restart. So each command of
// the history is applied again with a few fields changed.
func TestAlteredCommands(t *testing.T) {
	testenv.Extended(t)
	random := rand.New(rand.NewPCG(1, 2))
	s := new(state.State)
	applied := 0
	for _, st := range history() {
		original, err := json.Marshal(st.cmd)
		if err != nil {
			t.Fatal(err)
		}

		fields := reflect.TypeOf(st.cmd).Elem().NumField()
		for range max(300, 40*fields*fields) { // most pairs of fields
			cmd, err := commands.DecodeCommand(st.cmd.Kind(), original)
			if err != nil {
				t.Fatal(err)
			}
			for range 1 + random.IntN(3) {
				alterField(random, reflect.ValueOf(cmd).Elem())
			}
			actors := []model.Actor{st.actor, console, {Kind: model.ByNode, Name: st.node}}
			if applyIfValid(t, s, step{st.node, actors[random.IntN(len(actors))], cmd}) {
				applied++
			}
		}

		s = play(t, s, st)
	}

	if applied < 10_000 {
		t.Errorf("only %d altered commands were valid", applied)
	}
}

// applyIfValid reports whether a command is valid, and fails the test if it panics.
func applyIfValid(t *testing.T, s *state.State, st step) bool {
	defer func() {
		if r := recover(); r != nil {
			t.Fatalf("%s by %s: %+v: %v\n%s", st.cmd.Kind(), st.actor, st.cmd, r, debug.Stack())
		}
	}()
	if st.cmd.Validate() != nil {
		return false
	}
	at := epoch.Add(time.Duration(s.Index+1) * time.Second)
	Next(s, s.Index+1, &commands.LogEntry{Kind: st.cmd.Kind(), Meta: model.Meta{Time: at, Node: st.node, Actor: st.actor}, Command: st.cmd})
	return true
}

// alterField clears one field somewhere in v, or gives it another value.
func alterField(random *rand.Rand, v reflect.Value) {
	switch {
	case !v.CanSet():
	case v.Kind() == reflect.Struct && v.NumField() > 0 && v.Type() != reflect.TypeFor[time.Time]():
		alterField(random, v.Field(random.IntN(v.NumField())))
	case !v.IsZero() && random.IntN(2) == 0:
		v.SetZero()
	case v.Kind() == reflect.String:
		names := []string{"payments", "vault", "node1", "node2", "key-1", "anna", "unknown", model.ActEscrowRecover}
		v.SetString(names[random.IntN(len(names))])
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.CanInt():
		v.SetInt(random.Int64N(12) - 2)
	case v.CanUint():
		v.SetUint(random.Uint64N(10))
	case v.Kind() == reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		alterField(random, v.Elem())
	case v.Kind() == reflect.Slice:
		i := random.IntN(v.Len() + 1)
		if i == v.Len() {
			v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
		}
		alterField(random, v.Index(i))
	}
}
