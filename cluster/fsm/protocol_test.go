package fsm

import (
	"fmt"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// What older programs read is in testdata/fields.txt: the fields of all commands and snapshots, with the Protocol since which
// they are there. Lines of a Protocol that somebody runs stay as they are. A new field has a tag, since:"...".
func TestFields(t *testing.T) {
	want := readTable(t, filepath.Join("testdata", "fields.txt"))
	roots := map[string]reflect.Type{"snapshot": reflect.TypeFor[state.State](), "meta": reflect.TypeFor[model.Meta](), "described": reflect.TypeFor[model.Held]()}
	for name, k := range commands.Kinds {
		roots[name] = reflect.TypeOf(k.Make()).Elem()
	}
	for name := range roots {
		since := max(model.MinProtocol, commands.KindsSince[name])
		got := strings.Join(append([]string{fmt.Sprint(since)}, fields(roots[name], since, nil)...), " ")
		if got != want[name] {
			t.Errorf("the fields differ from testdata/fields.txt; they are\n%s %s\nand there stands\n%s %s", name, got, name, want[name])
		}
		delete(want, name)
	}
	for name := range want {
		t.Errorf("there is no %s any more", name)
	}
}

// fields names those of a struct as JSON has them, and those within them. One that came after since says so: "owner:8".
func fields(of reflect.Type, since int, within []reflect.Type) (list []string) {
	if items, ok := of.MethodByName("Items"); ok { // a List
		of = items.Type.Out(0)
	}
	for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice || of.Kind() == reflect.Map {
		of = of.Elem()
	}
	if of.Kind() != reflect.Struct || path.Dir(of.PkgPath()) != path.Dir(reflect.TypeFor[state.State]().PkgPath()) || slices.Contains(within, of) {
		return nil
	}
	for field := range of.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if !field.IsExported() || name == "-" {
			continue
		}
		if later := field.Tag.Get("since"); later != "" && later != fmt.Sprint(since) {
			name += ":" + later
		}
		if inner := fields(field.Type, since, append(within, of)); len(inner) > 0 {
			name += "{" + strings.Join(inner, " ") + "}"
		}
		list = append(list, name)
	}
	return list
}

// A command that a member's program does not know is not proposed.
func TestProtocolGate(t *testing.T) {
	s := play(t, new(state.State), append(founding(), admission("node2", 2)...)...)
	older := speaking(s, model.MinProtocol)
	if err := older.CheckSupported(&commands.RemoveApp{}); err != nil {
		t.Errorf("what every member knows: %v", err)
	}

	for _, cmd := range []commands.Command{
		&commands.ReportAgent{},
		&commands.ChangeClient{Owner: "app"},
		&commands.RequestApproval{Command: model.ActSigningChange, Data: []byte(`{"owner":"app"}`)},
	} {
		if err := s.CheckSupported(cmd); err != nil {
			t.Errorf("%s, when all are upgraded: %v", cmd.Kind(), err)
		}
		if err := older.CheckSupported(cmd); !isCode(err, model.Upgrade) || !strings.Contains(err.Error(), `"node1"`) {
			t.Errorf("%s, while node1 is older: %v", cmd.Kind(), err)
		}
	}
}

func TestUnfinishedUpgradeTakesOnlyWhatEndsIt(t *testing.T) {
	s := speaking(play(t, new(state.State), append(founding(), admission("node2", 2)...)...), model.MinProtocol-1)
	var taken []string
	for _, name := range cow.SortedKeys(commands.Kinds) {
		err := s.CheckSupported(commands.Kinds[name].Make())
		if err == nil {
			taken = append(taken, name)
		} else if !isCode(err, model.Upgrade) || !strings.Contains(err.Error(), "for node1:") {
			t.Errorf("%s: %v", name, err)
		}
	}

	want := []string{"account.lock", "approval.reject", "approval.withdraw", "cluster.force", "factor.used", "node.connect", "node.remove", "node.set", "note"}
	if !slices.Equal(taken, want) {
		t.Errorf("the cluster takes %q, want %q", taken, want)
	}

	for kind, allowed := range map[string]bool{"node.remove": true, "account.remove": false} {
		s.Approvals = map[string]model.Approval{"a": {Kind: kind}}
		for _, cmd := range []commands.Command{&commands.RequestApproval{Command: kind}, &commands.Approve{ID: "a"}} {
			if err := s.CheckSupported(cmd); (err == nil) != allowed {
				t.Errorf("%s for %s: %v", cmd.Kind(), kind, err)
			}
		}
	}
}
