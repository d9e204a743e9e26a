package auditlog

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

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
	s, err := NewSearch(bytes.Repeat([]byte{1}, 256))
	if err != nil {
		t.Fatal(err)
	}

	for seq, act := range map[uint64]string{7: "cluster.restore", 8: "cluster.force"} {
		s.Add(model.Entry{Seq: seq, Act: act, Result: model.Done})
		if gaps := s.Result().Gaps; len(gaps) != 1 || !strings.Contains(gaps[0], fmt.Sprint(seq)) {
			t.Errorf("%s: %q", act, gaps)
		}
	}
}

func TestUsesOfOneClientInAPeriod(t *testing.T) {
	day := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	f := Filter{Client: "build", Since: day, Until: day.AddDate(0, 0, 1)}
	for _, c := range []struct {
		client, used string
		want         bool
	}{{"build", "03-01", true}, {"build-2", "03-01", false}, {"build", "02-28", false}} {
		delivered := model.Entry{Time: day.AddDate(0, 0, 5), Act: model.ActUse, Object: "signing-client/" + c.client,
			Detail: "signature at 2026-" + c.used + "T10:00:00Z with key release"}
		if f.Matches(delivered, "") != c.want {
			t.Errorf("%+v", c)
		}
	}
}
