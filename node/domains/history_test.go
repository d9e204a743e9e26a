package domains

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// Root on another node can record any domain for the slot.
func TestWhichDomainATokenJoins(t *testing.T) {
	for _, c := range []struct {
		name    string
		was     []string
		vouched bool
		want    string
	}{
		{"its first", nil, false, ""},
		{"its current one", []string{domainB, domainA}, false, ""},
		{"a further one that is confirmed", []string{domainB}, true, ""},
		{"a further one that is not", []string{domainB}, false, "no recovery code confirms this one"},
		{"one that it has left, although that is confirmed", []string{domainA, domainB}, true, "has left this domain"},
		{"one that it has left, and was found in again", []string{domainA, domainB, domainA}, true, "has left this domain"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := newWorld(t, 1).nodes["node1"]
			for _, id := range c.was {
				if err := n.joined("serial", id); err != nil {
					t.Fatal(err)
				}
			}
			next := model.Domain{ID: domainA}
			if c.vouched {
				next.Sealed.Vouch = []byte{1}
			}

			restarted := New(n.h, Deps{})
			checkRefusal(t, restarted.checkNext("serial", next), c.want)
			checkRefusal(t, restarted.checkNext("another token", next), "")
		})
	}
}
