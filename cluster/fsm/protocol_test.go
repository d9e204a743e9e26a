package fsm

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// What older programs read is in testdata/fields.txt: the fields of all commands and snapshots, with the Protocol since which
// they are there. Lines of a Protocol that somebody runs stay as they are. A new field has a tag, since:"...".
func TestFields(t *testing.T) {
	want := readTable(t, filepath.Join("testdata", "fields.txt"))
	roots := map[string]reflect.Type{"snapshot": reflect.TypeFor[State](), "meta": reflect.TypeFor[Meta](), "described": reflect.TypeFor[Held]()}
	for name, k := range kinds {
		roots[name] = reflect.TypeOf(k.make()).Elem()
	}
	for name := range roots {
		since := max(MinProtocol, kindsSince[name])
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
	if of.Kind() != reflect.Struct || of.PkgPath() != reflect.TypeFor[State]().PkgPath() || slices.Contains(within, of) {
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
	s := play(t, new(State), append(founding(), admission("node2", 2)...)...)
	older := speaking(s, MinProtocol)
	if err := older.Follows(&RemoveApp{}); err != nil {
		t.Errorf("what every member knows: %v", err)
	}

	for _, cmd := range []Command{
		&ReportAgent{},
		&ChangeSigningClient{Owner: "app"},
		&RequestApproval{Command: signingChange, Data: []byte(`{"owner":"app"}`)},
	} {
		if err := s.Follows(cmd); err != nil {
			t.Errorf("%s, when all are upgraded: %v", cmd.Kind(), err)
		}
		if err := older.Follows(cmd); !isCode(err, Upgrade) || !strings.Contains(err.Error(), `"node1"`) {
			t.Errorf("%s, while node1 is older: %v", cmd.Kind(), err)
		}
	}
}

func TestUnfinishedUpgradeTakesOnlyWhatEndsIt(t *testing.T) {
	s := speaking(play(t, new(State), append(founding(), admission("node2", 2)...)...), MinProtocol-1)
	var taken []string
	for _, name := range sorted(kinds) {
		err := s.Follows(kinds[name].make())
		if err == nil {
			taken = append(taken, name)
		} else if !isCode(err, Upgrade) || !strings.Contains(err.Error(), `"node1"`) {
			t.Errorf("%s: %v", name, err)
		}
	}

	want := []string{"account.lock", "approval.reject", "approval.withdraw", "cluster.force", "factor.used", "node.connect", "node.remove", "node.set", "note"}
	if !slices.Equal(taken, want) {
		t.Errorf("the cluster takes %q, want %q", taken, want)
	}

	for kind, allowed := range map[string]bool{"node.remove": true, "account.remove": false} {
		s.Approvals = map[string]Approval{"a": {Kind: kind}}
		for _, cmd := range []Command{&RequestApproval{Command: kind}, &Approve{ID: "a"}} {
			if err := s.Follows(cmd); (err == nil) != allowed {
				t.Errorf("%s for %s: %v", cmd.Kind(), kind, err)
			}
		}
	}
}
