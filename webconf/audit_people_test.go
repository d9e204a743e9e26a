package webconf

import (
	"encoding/csv"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// TestAuditByPeople: the page and its file show what people did, in WebConf and on the command line, and nothing that nodes did.
func TestAuditByPeople(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)

	self := model.Actor{Kind: model.ByNode, Name: a.Name()}
	note := &commands.RecordNote{Actor: self, Act: model.NoteLoginRefused, Object: "account/alice", Result: model.Refused}
	if _, err := a.Cluster.Apply(t.Context(), note, callers.Unreviewed(self)); err != nil {
		t.Fatal(err)
	}

	kinds := func(query string) (list []string) {
		rows, err := csv.NewReader(strings.NewReader(b.get("/audit.csv" + query).body)).ReadAll()
		if err != nil || len(rows) == 0 {
			t.Fatalf("%s: %q, %v", query, rows, err)
		}
		for _, row := range rows[1:] {
			kind, _, _ := strings.Cut(row[slices.Index(rows[0], "actor")], "/")
			list = append(list, kind)
		}
		slices.Sort(list)
		return slices.Compact(list)
	}

	if got := kinds("?by=nodes"); !slices.Equal(got, []string{model.ByNode}) {
		t.Errorf("the entries of nodes are by %q", got)
	}
	if got := kinds("?by=people"); !slices.Equal(got, []string{model.ByAccount, model.ByConsole}) {
		t.Errorf("the entries of people are by %q", got)
	}

	page := b.get("/audit?by=people")
	page.has(t, `href="/audit.csv?by=people"`)
	_, entries, _ := strings.Cut(page.body, "<tbody") // the filter above them offers all actors
	if !strings.Contains(entries, "root (command line)") || strings.Contains(entries, "(automatic)") {
		t.Errorf("the page of people: %s", page.text())
	}
	b.get("/audit.csv?by=alice").wants(t, http.StatusBadRequest, "people, programs or nodes")
}
