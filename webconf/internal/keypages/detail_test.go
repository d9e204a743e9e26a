package keypages

import (
	"testing"

	"github.com/keyferry/keyferry/node/keys/issuing"
)

func TestCRLIsGreenOnlyIfItWorks(t *testing.T) {
	for want, s := range map[string]issuing.CRLStatus{"Current": {}, "Last CRL: the key is gone": {KeyGone: true},
		"No valid CA certificate": {CAInvalid: true}, "Does not cover 2 revoked certificates": {Uncovered: 2}} {
		s.Settings.On = true
		s.Current = &issuing.CurrentCRL{}
		if m := CRLMark(s); m.Word != want || (m.Tone == "ok") != (want == "Current") {
			t.Errorf("got %+v, want %s", m, want)
		}
	}
}
