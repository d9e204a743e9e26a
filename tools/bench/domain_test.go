package bench

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// BenchmarkDomain is BenchmarkTravel in a slot with a key domain and in an ordinary one. They take turns, so both have the same load.
func BenchmarkDomain(b *testing.B) {
	const keys = 30
	results := newTable("Key domains", "`make bench-domain`: three nodes with SoftHSM in one process, and two slots. A program creates a P-256 key on node1, "+
		"and another tries every 5 ms to sign with it on node3. The slots take turns, after random pauses of up to 0.7 s. "+
		"In the domain, the program sets `CKA_WRAP_WITH_TRUSTED`. The floor is the median of the ordinary slot.")
	c := newCluster(b, 3)
	recovery, err := c.nodes[0].Backups.NewCode(console.Actor, false)
	if err == nil {
		err = c.nodes[0].Backups.ConfirmCode(b.Context(), console, recovery)
	}
	if err != nil {
		b.Fatal(err)
	}

	labels := []string{"ordinary", "domain"}
	for _, label := range labels {
		for _, m := range c.nodes {
			nodetest.CatchUp(b, c.nodes[0], m)
			slot := slots.NewSlot{Label: label, Mode: model.Manual, Code: []byte(code), Sync: model.Automatic, Domain: label == "domain"}
			if err := m.Slots.Create(b.Context(), console, slot); err != nil {
				b.Fatal(err)
			}
		}
		c.settle(b, label, 0)
	}

	c.reopen(b)
	makers := map[string]*Token{}
	users := map[string]*Token{}
	took := map[string][]time.Duration{}
	for _, label := range labels {
		makers[label] = c.token(b, 0, label)
		users[label] = c.token(b, 2, label)
	}

	makers["domain"].Protect = true
	for i := range keys {
		for _, label := range labels {
			time.Sleep(rand.N(700 * time.Millisecond))
			took[label] = append(took[label], travel(b, makers[label], users[label], fmt.Appendf(nil, "key %d", i)))
		}
	}

	for h := range c.nodes[2].State().Keys["domain"]["node3"].List().Values() {
		if !h.Protected {
			b.Fatalf("the key %q is not protected", h.Label)
		}
	}

	slices.Sort(took["ordinary"])
	results.beside("from a new key to its first signature on another node", took["domain"], "ordinary slot", took["ordinary"][keys/2])
	results.save(b)
}
