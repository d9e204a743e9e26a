package bench

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// sizes are numbers of objects on a token, each with the pause before a new key.
var sizes = []struct {
	objects int
	rest    time.Duration
}{{100, time.Second}, {1000, 2 * time.Second}, {5000, 4 * time.Second}}

// BenchmarkSizes measures detection, export, import and synchronization on tokens of 100, 1,000 and 5,000 objects, beside the bare PKCS#11 calls.
func BenchmarkSizes(b *testing.B) {
	t := newTable("Slots by size", "`make bench-sizes`: nodes in one process with a worker each, SoftHSM2, P-256 key pairs of two objects each. 15,000 objects are a full slot: 5,000 key pairs with a certificate each. Idle is one minute, which in a large slot may not include a round of all names; rounds are paced to 0.1 % on average. Changes are 0.5 to 2.5 s apart. An export includes reading all keys again, and is measured in turn with its floor. The floor is measured in the same run.")
	for _, size := range sizes {
		if !b.Run(fmt.Sprint("Detect/", size.objects), func(b *testing.B) { detection(b, t, size.objects/2, false) }) ||
			!b.Run(fmt.Sprint("Copy/", size.objects), func(b *testing.B) { copying(b, t, size.objects, size.rest) }) {
			return // an incomplete table is not saved
		}
	}
	if b.Run("Detect/15000", func(b *testing.B) { detection(b, t, 5000, true) }) && b.Run("Export", func(b *testing.B) { exporting(b, t) }) {
		t.save(b)
	}
}

// BenchmarkBrief is the part of BenchmarkSizes that "make bench-beside" runs for two commits.
func BenchmarkBrief(b *testing.B) {
	t := newTable("New keys and export", "`make bench-beside`")
	for _, size := range sizes {
		b.Run(fmt.Sprint("Copy/", size.objects), func(b *testing.B) {
			c := newCluster(b, 2)
			f := c.fill(b, "brief", "P-256", size.objects/2)
			digest, _ := c.export(b, f)
			c.deliver(b, digest, len(f.keys))
			c.newKeys(b, t, f.label, size.objects, size.rest, 5)
		})
	}
	b.Run("Export", func(b *testing.B) { exporting(b, t) })
	for _, row := range t.rows {
		fmt.Println(strings.Join(row[:], " | "))
	}
}

// exporting creates the same package several times, in turn with the bare calls.
func exporting(b *testing.B, t *table) {
	c := newCluster(b, 2)
	f := c.fill(b, "export", "P-256", 1000)
	c.settle(b, f.label, len(f.keys))
	time.Sleep(2 * time.Second) // the node reads new objects once more
	var took, floors []time.Duration
	for range 5 {
		_, floor := f.wrap(b)
		_, export := c.export(b, f)
		took, floors = append(took, export), append(floors, floor)
	}
	slices.Sort(floors)
	t.beside("2000 objects: export of all, from the request to the recorded package", took, "`C_WrapKey` for each key", floors[len(floors)/2])
}

// copying fills the token of a second node with one package, and then has single keys synchronized automatically.
func copying(b *testing.B, t *table, objects int, rest time.Duration) {
	c := newCluster(b, 2)
	slot, imported, unwrapped := c.measure(b, "P-256", objects/2, 0)
	t.beside(fmt.Sprintf("%d objects: import of all, with proofs and receipt", objects), []time.Duration{imported}, "`C_UnwrapKey` for each key", unwrapped)
	c.newKeys(b, t, slot, objects, rest, 9)
}

// newKeys measures how soon single keys can be used on the second node.
func (c *benchCluster) newKeys(b *testing.B, t *table, slot string, objects int, rest time.Duration, keys int) {
	if err := c.nodes[0].Sync.SetPolicy(b.Context(), console, slot, cluster.SyncPolicy{Mode: cluster.Automatic}, nil); err != nil {
		b.Fatal(err)
	}
	maker, user := c.token(b, 0, slot), c.token(b, 1, slot)
	floor := fastest(b, func() error {
		_, err := user.Sign([]byte("key 0000"), make([]byte, 32))
		return err
	})
	var took []time.Duration
	for i := range keys {
		time.Sleep(rest)
		took = append(took, travel(b, maker, user, fmt.Appendf(nil, "new %d", i)))
	}
	t.beside(fmt.Sprintf("%d objects: from a new key to its first signature on another node", objects), took, "find a key and sign", floor)
}

// fastest returns the shortest time of three calls. The first one fills the module's caches.
func fastest(b *testing.B, f func() error) time.Duration {
	var took []time.Duration
	for range 3 {
		began := time.Now()
		if err := f(); err != nil {
			b.Fatal(err)
		}
		took = append(took, time.Since(began))
	}
	return slices.Min(took)
}
