package restore

import (
	"reflect"
	"testing"

	"github.com/keyferry/keyferry/syncpkg"
)

func TestObjectsFollowTheNamesOfTheirKey(t *testing.T) {
	issuer := syncpkg.Certificate{Label: "old", Exact: &syncpkg.Names{ID: "ff", Label: []byte("old")}}
	key := func(label, id, certificate string) syncpkg.Key {
		return syncpkg.Key{Label: label, ID: id, Certificates: []syncpkg.Certificate{{Label: certificate}, issuer}}
	}

	for name, c := range map[string]struct{ from, want syncpkg.Key }{
		"a certificate with the label of the key": {key("old", "01", "old"), key("new", "02", "new")},
		"a certificate with its own label":        {key("old", "01", "own"), key("new", "02", "own")},
		"a key that its certificate names":        {key("", "01", "old"), key("", "02", "new")},
	} {
		if got := withNames(c.from, "new", "02"); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
