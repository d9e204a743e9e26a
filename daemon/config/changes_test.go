package config

import (
	"reflect"
	"slices"
	"testing"
)

// TestReloaded: a reload takes the settings that it can apply, and keeps and names the others.
func TestReloaded(t *testing.T) {
	running := File{Name: "node1", Units: []string{}, Modules: []Module{{Name: "a", Env: map[string]string{"A": "1"}}}, Metrics: &Metrics{Listen: "127.0.0.1:1"}}
	next := File{Name: "node2", Modules: []Module{{Name: "a", Env: map[string]string{"A": "2"}}}, Backups: []Backup{{Name: "nas"}}}
	next.WebConf.Listen = ":443"
	want := running
	want.Metrics = nil
	want.Backups = next.Backups

	got, changes := running.Reloaded(next)
	if !reflect.DeepEqual(got, want) || !slices.Equal(changes.Applied, []string{"metrics", "backup"}) ||
		!slices.Equal(changes.Restart, []string{"name", "webconf.listen", "module"}) {
		t.Errorf("%+v\n%+v", changes, got)
	}
	if _, again := got.Reloaded(next); len(again.Applied) > 0 || !slices.Equal(again.Restart, changes.Restart) {
		t.Errorf("the second reload: %+v", again)
	}
}
