package certpages

import (
	"github.com/keyferry/keyferry/node/keys/crlwatch"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

// deepestCA is the last level of the tree that is indented further.
const deepestCA = 3

type caTree struct {
	Rows []caRow
	More int // that are not shown
}

type caRow struct {
	certificateRow
	Depth int
	Above words.Mark // of a revoked or expired CA above it

	CRLPath string // empty if the key or its list is not in this slot
	CRL     words.Mark
	List    *issuing.CurrentCRL
	Watched bool // the list is signed elsewhere
}

func newCATree(s *situation.Situation, all []*register.Authority) (t caTree) {
	t.More = max(0, len(all)-base.CoverageRows)
	watched := crlwatch.Statuses(s.State, "", s.Now)
	invalid := map[*register.Authority]words.Mark{} // the mark that each CA passes on to the CAs below it
	for _, a := range all[:len(all)-t.More] {
		row := caRow{certificateRow: newCertificateRow(s, a.Certificate), Depth: min(a.Depth, deepestCA), Above: invalid[a.Above]}
		invalid[a] = row.Above
		if a.Revoked != nil || a.State == register.Expired {
			invalid[a] = words.Mark{Tone: words.Bad, Icon: "bad", Word: "Below a revoked or expired CA"}
		}

		if a.Key != "" {
			row.addCRL(s)
		}
		if row.List == nil {
			row.addWatched(watched)
		}
		t.Rows = append(t.Rows, row)
	}

	return t
}

func (row *caRow) addCRL(s *situation.Situation) {
	l, err := s.State.CRLOf(row.Slot, row.Key)
	if err != nil { // another slot has it
		return
	}

	status := issuing.CRLSummary(s.State, l, s.Now)
	row.CRLPath = paths.CRL(row.Slot, row.Key)
	row.CRL = keypages.CRLMark(status)
	if status.Settings.On {
		row.List = status.Current
	}
}

func (row *caRow) addWatched(watched []crlwatch.Status) {
	for _, w := range watched {
		if w.Fingerprint == row.Certifies() {
			row.Watched = true
			row.CRL = watchedMark(w)
			row.List = &issuing.CurrentCRL{NextUpdate: w.NextUpdate}
		}
	}
}
