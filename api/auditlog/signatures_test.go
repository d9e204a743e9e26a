package auditlog

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestSearchNamesItsGaps(t *testing.T) {
	signature := bytes.Repeat([]byte{1}, 256)
	s, err := NewSearch(signature)
	if err != nil {
		t.Fatal(err)
	}

	s.Add(model.Entry{Seq: 1, Act: "node.remove", Result: model.Done})
	s.Add(model.Entry{Seq: 2, Act: model.ActUse, Scope: model.Scope{Related: model.RelatedSignature + "another"}})
	s.Add(model.Entry{Seq: 3, Act: model.ActCounts, Result: model.Done, Object: "signing-client/mail", Detail: "2 decryptions with key signature"})
	if r := s.Result(); r.Missing != 1 || len(r.Entries)+len(r.Gaps) > 0 {
		t.Errorf("%+v", r)
	}

	s.Add(model.Entry{Seq: 4, Act: model.ActUse, Scope: model.Scope{Related: fmt.Sprintf("%s%x", model.RelatedSignature, sha256.Sum256(signature))}})
	s.Add(model.Entry{Seq: 5, Act: model.ActCounts, Result: model.Done, Object: "signing-client/web", Detail: "1 signature with key tls"})
	s.Add(model.Entry{Seq: 6, Act: "node.remove", Result: model.Done})
	r := s.Result()
	gaps := strings.Join(r.Gaps, " ")
	if r.Missing != 0 || len(r.Entries) != 1 || !strings.Contains(gaps, "only counted, of web.") || !strings.Contains(gaps, "see entry 6.") {
		t.Errorf("%+v", r)
	}
}

// TestSearchNamesLostHistory has a log without any record, as after the restore of a backup from before it was switched on.
func TestSearchNamesLostHistory(t *testing.T) {
	for act, cause := range map[string]string{
		"cluster.restore":  "a restore",
		"cluster.force":    "a forced recovery",
		"backup.rollback":  "a rollback",
		"cluster.rejoin":   "a rejoin",
		"cluster.returned": "a rejoin",
	} {
		s, err := NewSearch(bytes.Repeat([]byte{1}, 256))
		if err != nil {
			t.Fatal(err)
		}

		s.Add(model.Entry{Seq: 6, Act: act, Result: model.Refused})
		s.Add(model.Entry{Seq: 7, Act: act, Result: model.Done})
		want := "Records may have been lost with " + cause + ": see entry 7."
		if gaps := s.Result().Gaps; len(gaps) != 1 || gaps[0] != want {
			t.Errorf("%s: %q", act, gaps)
		}
	}
}
