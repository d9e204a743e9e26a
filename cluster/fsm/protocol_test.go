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
	roots := map[string]reflect.Type{"snapshot": reflect.TypeFor[State](), "meta": reflect.TypeFor[Meta]()}
	for name, k := range kinds {
		roots[name] = reflect.TypeOf(k.make()).Elem()
	}
	for name := range roots {
		since := max(1, kinds[name].since)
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

// fields names those of a struct as JSON has them, and those within them. One that came after since says so: "traits:2".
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
