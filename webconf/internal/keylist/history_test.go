package keylist

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/words"
)

func TestHistoryHasOnlyTheKeysOwnCreation(t *testing.T) {
	s := &state.State{}
	start := time.Now()
	create := func(node, result, outcome string) time.Time {
		at := start.Add(time.Duration(len(s.Audit)) * time.Second)
		begin := model.Entry{Seq: uint64(len(s.Audit)), Time: at, Node: node, Act: "key.create", Object: "slot/s", ActID: node,
			Result: model.Started, Detail: `EC P-256 key "BCPRV1", ID 01, on node/` + node}
		end := begin
		end.Seq = begin.Seq + 1
		end.Result = result
		end.Detail = outcome
		s.Audit = append(s.Audit, begin, end)
		return at.Add(time.Second)
	}

	create("earlier", model.Done, "")
	old := create("old", model.Done, "")
	create("later", model.Done, "")
	first := create("first", model.Done, acts.KeyCreated("aaaa"))
	second := create("second", model.Done, acts.KeyCreated("bbbb"))
	create("refused", model.Refused, "the HSM did not create the key")

	for _, c := range []struct {
		fingerprint, label, node string
		since                    time.Time
	}{{"0000", "BCPRV1", "old", old}, {"aaaa", "BCPRV1", "first", first.Add(time.Hour)}, {"bbbb", "renamed", "second", second}} {
		k := &coverage.KeyCoverage{Slot: "s", Key: coverage.KeyName{Fingerprint: c.fingerprint, Label: c.label, ID: "01"}, Since: c.since}
		if got := History(s, k, 10); len(got) != 1 || got[0].What != "Key created on "+c.node {
			t.Errorf("key %s: %+v", c.fingerprint, got)
		}
	}
}

func TestHistoryReadsNoDetail(t *testing.T) {
	s := &state.State{}
	for i, e := range []struct {
		act, slot, related string
		keys               []string
	}{
		{"key.create", "ca", "", []string{"root"}},
		{"certificate.issue", "ca", "", []string{"root"}},
		{"certificate.issue", "web", "certificate/CN=www", []string{"leaf", "root"}},
		{"certificate.issue", "ca", "certificate/", []string{"root"}},
		{"certificate.revoke", "ca", "certificate/CN=www", []string{"root"}},
		{"key.rename", "ca", "", []string{"other"}},
	} {
		s.Audit = append(s.Audit, model.Entry{Time: time.Unix(int64(i), 0), Node: "n", Act: e.act, Object: "slot/" + e.slot, Result: model.Done,
			Detail: "root leaf, subject x", Scope: model.Scope{Scoped: true, Keys: model.ListOf(e.keys...), Related: e.related}})
	}

	own := words.ActWord("certificate.issue") + " on n"
	for name, want := range map[string][]string{
		"ca/root":  {"Certificate for CN=www revoked on n", "Certificate of another key signed on n", "Certificate for CN=www signed on n", own, "Key created on n"},
		"web/leaf": {own},
	} {
		slot, key, _ := strings.Cut(name, "/")
		var got []string
		for _, e := range History(s, &coverage.KeyCoverage{Slot: slot, Key: coverage.KeyName{Fingerprint: key}}, 10) {
			got = append(got, e.What)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
