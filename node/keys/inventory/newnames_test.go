package inventory

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/base/acts"
)

// TestNewNames: names that no key can have are refused before anything is done.
func TestNewNames(t *testing.T) {
	for _, c := range []struct {
		n    NewNames
		says string
	}{
		{NewNames{}, "enter the new label"},
		{NewNames{ID: "0"}, "even number"},
		{NewNames{ID: "zz"}, "hexadecimal"},
		{NewNames{ID: strings.Repeat("00", 256)}, "256 bytes"},
		{NewNames{Label: strings.Repeat("x", 256)}, "256 bytes"},
		{NewNames{Label: "a\nb"}, "printed"},
		{NewNames{Label: "a\xff"}, "printed"},
		{NewNames{Label: " a"}, "space"},
		{NewNames{ID: "6b657966657272793a78"}, "reserved for Keyferry"},
	} {
		if _, err := c.n.check(); err == nil || !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%+v: %v", c.n, err)
		}
	}

	for _, n := range []NewNames{{Label: "Schlüssel 1"}, {ID: "00ff"}, {Label: "a", ID: "01"}} {
		if _, err := n.check(); err != nil {
			t.Errorf("%+v: %v", n, err)
		}
	}
}
