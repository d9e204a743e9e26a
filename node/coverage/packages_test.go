package coverage

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/syncpkg"
)

// TestPackageStates: how far a package has come, in one word and one line, from what its receivers have said.
func TestPackageStates(t *testing.T) {
	now := time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	s := &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}, "node4": {}, "node5": {}, "node6": {}, "node7": {}}}
	for _, c := range []struct {
		name, on string // on: what each receiver has said
		past     bool   // it has expired
		notHere  bool   // the file is not here
		source   string
		state    PackageState
		detail   string
	}{
		{"on its way", "node2 node3", false, false, "node1", PackageWaiting, "pending on node2, node3"},
		{"half of the way", "node2=ok node3", false, false, "node1", PackageWaiting, "imported on 1 of 2; pending on node3"},
		{"to many", "node2 node3 node4 node5 node6", false, false, "node1", PackageWaiting, "pending on 5 nodes"},
		{"arrived", "node2=ok", false, false, "node1", PackageImported, "imported"},
		{"arrived everywhere", "node2=ok node3=ok", false, false, "node1", PackageImported, "imported on both nodes"},
		{"arrived and over", "node2=ok node3=ok", true, true, "node1", PackageImported, "imported on both nodes"},
		{"a conflict", "node2=conflict node3=ok node4", false, false, "node1", PackageFailed, "imported on 1 of 3; not all keys on node2; pending on node4"},
		{"a key that failed", "node2=failed", true, false, "node1", PackageFailed, "not all keys on node2"},
		{"refused", "node2=refused node3", false, false, "node1", PackageRefused, "refused by node2; pending on node3"},
		{"refused, and brought by hand", "node2=refused,ok", false, false, "node1", PackageImported, "imported"},
		{"too late", "node2=ok node3", true, false, "node1", PackageExpired, "imported on 1 of 2; expired before node3 had it"},
		{"the file was forgotten", "node2=ok node3", false, true, "node1", PackageGone,
			"imported on 1 of 2; pending on node3; the file is no longer here: create another package"},
		{"the file is elsewhere", "node3", false, true, "node2", PackageWaiting, "pending on node3"},
		{"a receiver left", "node2=ok node9", false, false, "node1", PackageImported, "imported on 1 of 2; node9 left the cluster"},
		{"all receivers left", "node8 node9", false, false, "node1", PackageWithdrawn, "node8, node9 left the cluster"},
		{"withdrawn", "", false, true, "node1", PackageWithdrawn, "all its receivers have left the cluster"},
	} {
		p := model.Package{ID: "1", Source: c.source, Created: now.Add(-time.Hour), Expires: now.Add(time.Hour), Keys: []string{"a", "b"},
			Receipts: map[string]model.Receipt{}, Refusals: map[string]model.Refusal{}}
		if c.past {
			p.Expires = now
		}
		for _, one := range strings.Fields(c.on) {
			name, said, _ := strings.Cut(one, "=")
			p.Receivers = append(p.Receivers, name)
			for _, word := range strings.Split(said, ",") {
				switch word {
				case "ok":
					p.Receipts[name] = model.Receipt{Node: name, Imported: 1, Present: 1}
				case "conflict":
					p.Receipts[name] = model.Receipt{Node: name, Imported: 1, Conflicts: 1}
				case "failed":
					p.Receipts[name] = model.Receipt{Node: name, Failed: 2}
				case "refused":
					p.Refusals[name] = model.Refusal{Node: name, Reason: "damaged"}
				}
			}
		}
		var kept *Staged
		if !c.notHere {
			kept = &Staged{Header: syncpkg.Header{ID: p.ID, Source: p.Source, Receivers: p.Receivers, Created: p.Created, Expires: p.Expires, Keys: 2}}
		}
		if v := ViewPackage(s, p, kept, "node1", now); v.State != c.state || v.Detail != c.detail {
			t.Errorf("%s: %s, %q", c.name, v.State, v.Detail)
		}
	}
	for _, c := range []struct {
		expires time.Time
		state   PackageState
	}{{now, PackageExpired}, {now.Add(1), PackageWaiting}} {
		kept := Staged{Header: syncpkg.Header{ID: "2", Receivers: []string{"node2"}, Expires: c.expires}}
		if v := ViewPackage(s, model.Package{}, &kept, "node1", now); v.State != c.state || !strings.Contains(v.Detail, "no record") {
			t.Errorf("without a record: %+v", v)
		}
	}
}

// TestPackageList merges what the cluster knows with the files that are here.
func TestPackageList(t *testing.T) {
	now := time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	s := &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}}, Packages: map[string]model.Package{}}
	for i, id := range []string{"a", "b", "c"} {
		s.Packages[id] = model.Package{ID: id, Slot: "CA", Source: "node1", Receivers: []string{"node2"}, Created: now.Add(-time.Duration(i) * time.Hour),
			Expires: now.Add(time.Hour), Auto: id == "b"}
	}
	done := s.Packages["c"]
	done.Receipts = map[string]model.Receipt{"node2": {Node: "node2", Imported: 1}}
	s.Packages["c"] = done
	kept := []Staged{{SHA256: "5a", Header: syncpkg.Header{ID: "a", Slot: "CA", Source: "node1", Receivers: []string{"node2"}, Created: now,
		Expires: now.Add(time.Hour)}},
		{SHA256: "5d", Header: syncpkg.Header{ID: "d", Slot: "web", Source: "node2", Receivers: []string{"node1"}, Created: now.Add(time.Minute),
			Expires: now.Add(time.Hour)}}}
	for _, c := range []struct {
		f    PackageFilter
		want string
	}{
		{PackageFilter{}, "d:waiting:here a:waiting:here b:gone:auto c:imported"},
		{PackageFilter{Slot: "CA"}, "a:waiting:here b:gone:auto c:imported"},
		{PackageFilter{Slot: "web"}, "d:waiting:here"},
		{PackageFilter{State: PackageImported}, "c:imported"},
		{PackageFilter{Most: 2}, "d:waiting:here a:waiting:here"},
		{PackageFilter{Slot: "CA", State: PackageGone, Most: 2}, "b:gone:auto"},
		{PackageFilter{Slot: "web", State: PackageImported}, ""},
	} {
		var got []string
		for _, v := range Packages(s, kept, "node1", now, c.f) {
			word := v.ID + ":" + string(v.State)
			if v.Here {
				word += ":here"
			}
			if v.Auto {
				word += ":auto"
			}
			got = append(got, word)
		}
		if s := strings.Join(got, " "); s != c.want {
			t.Errorf("%+v: %s", c.f, s)
		}
	}
	if err := (PackageFilter{State: "lost"}).Check(); !acts.IsRefusal(err) {
		t.Errorf("an unknown state: %v", err)
	}
}
