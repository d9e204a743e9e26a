package bench

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// BenchmarkSizes measures detection and import on tokens of 100 to 15,000 objects, beside the bare PKCS#11 calls.
func BenchmarkSizes(b *testing.B) {
	t := newTable("Slots by size", "`make bench-sizes`: nodes in one process with a worker each, SoftHSM2, P-256 key pairs of two objects each. "+
		"15,000 objects are a full slot: 5,000 key pairs with a certificate each. Idle is 15 seconds, which in a large slot seldom include a round of all names; "+
		"rounds are paced to 0.1 % on average. Changes are 0.5 to 2.5 s apart. The floor is measured in the same run.")
	for _, size := range sizes {
		if !b.Run(fmt.Sprint("Detect/", size.objects), func(b *testing.B) { detection(b, t, size.objects/2, false) }) ||
			!b.Run(fmt.Sprint("Import/", size.objects), func(b *testing.B) { importing(b, t, size.objects) }) {
			return // an incomplete table is not saved
		}
	}
	if b.Run("Detect/15000", func(b *testing.B) { detection(b, t, 5000, true) }) {
		t.save(b)
	}
}

// importing fills the token of a second node with one package.
func importing(b *testing.B, t *table, objects int) {
	imported, unwrapped := newCluster(b, 2).measure(b, "P-256", objects/2, 0)
	t.beside(fmt.Sprintf("%d objects: import of all, with proofs and receipt", objects), []time.Duration{imported}, "`C_UnwrapKey` for each key", unwrapped)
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
