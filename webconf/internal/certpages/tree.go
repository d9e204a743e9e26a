package certpages

import (
	"github.com/keyferry/keyferry/internal/console/keylist"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/paths"
)

// deepestCA is the last level of the tree that is indented further.
const deepestCA = 3

type caTree struct {
	Rows []caRow
	More int // that are not shown
}

type caRow struct {
	certificateRow
	Depth  int
	Root   bool
	Issuer *keylist.Authority
	Above  words.Mark // of a revoked or expired CA above it

	CRLPath string
	CRL     words.Mark
	List    *issuing.CurrentCRL
}

func newCATree(s *situation.Situation, certificates []keylist.Certificate) (t caTree) {
	all := keylist.Authorities(s, certificates)
	t.More = max(0, len(all)-base.CoverageRows)
	invalid := map[*keylist.Authority]words.Mark{} // the mark that each CA passes on to the CAs below it
	for _, a := range all[:len(all)-t.More] {
		row := caRow{certificateRow: newCertificateRow(s, a.Certificate), Depth: min(a.Depth, deepestCA), Root: a.SelfIssued(), Issuer: a.Issuer,
			Above: invalid[a.Issuer], CRLPath: paths.CRL(a.Slot, a.Brief.Key)}
		invalid[a] = row.Above
		if row.Expiry.Tone == words.Bad {
			invalid[a] = words.Mark{Tone: words.Bad, Icon: "bad", Word: "Below a revoked or expired CA"}
		}

		if l, err := s.State.CRLOf(a.Slot, a.Brief.Key); err != nil {
			row.CRLPath = "" // another slot has it
		} else {
			st := issuing.CRLSummary(s.State, l, s.Now)
			row.CRL = keypages.CRLMark(st)
			if st.Settings.On {
				row.List = st.Current
			}
		}

		if a.Issuer != nil {
			row.offerRevocation(s, a.Issuer.Slot, a.Issuer.Brief.Key)
		}
		t.Rows = append(t.Rows, row)
	}

	return t
}
