package situation

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/crlwatch"
)

func TestLastCRLOfAKeyThatIsGone(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		crlLeft, certificateLeft int // days
		revoked, off             bool
		severity                 string
	}{
		"still valid for long":       {crlLeft: 200, certificateLeft: 500},
		"expires":                    {crlLeft: 20, certificateLeft: 500, severity: Warn},
		"expired":                    {crlLeft: -1, certificateLeft: 500, severity: Bad},
		"the certificate ends first": {crlLeft: 20, certificateLeft: 10},
		"the certificate is revoked": {crlLeft: 20, certificateLeft: 500, revoked: true},
		"switched off":               {crlLeft: 20, certificateLeft: 500, off: true},
	} {
		ends := now.AddDate(0, 0, c.crlLeft)
		list := model.CRL{Slot: "RootCA", Key: "key", Settings: model.CRLSettings{On: !c.off, Days: 365},
			Current: model.SignedCRL{ThisUpdate: ends.AddDate(0, 0, -365), NextUpdate: ends}}
		if c.revoked {
			list.Revocations = []model.Revocation{{Serial: "1"}}
		}

		v := &Situation{Node: "node1", Now: now, State: &state.State{
			CRLs:   map[string]model.CRL{"key": list},
			Slots:  map[string]model.Slot{"RootCA": {Label: "RootCA"}},
			Issued: []model.IssuedCertificate{{Key: "key", Serial: "1", Until: now.AddDate(0, 0, c.certificateLeft)}},
		}}

		switch got := v.endingCRLProblems(); {
		case c.severity == "" && len(got) == 0:
		case len(got) != 1 || got[0].Kind != crlEnds.Code || got[0].Severity != c.severity:
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestWatchedCRLThatCannotBeFetched(t *testing.T) {
	v := &Situation{Node: "node1", State: &state.State{},
		Unfetched: []crlwatch.Failure{{Slot: "IssuingCA", Issuer: "CN=Root", Fingerprint: "key", Error: "the server answered 404"}}}

	got := v.watchedProblems()
	if len(got) != 1 || got[0].Kind != watchedUnfetched.Code || !strings.Contains(got[0].Text, "CN=Root: the server answered 404") {
		t.Errorf("%+v", got)
	}
}
