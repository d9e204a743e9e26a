package keyforms

import (
	"encoding/json"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/syncpkg"
)

// packageRoom is the space for keys in a package. The rest allows for what a restore adds, and for errors of the estimate.
const packageRoom = syncpkg.MaxBody * 3 / 4

// Fitting returns how many of the first keys fit into one package with their certificates: at least one, if there are any. The key
// type does not determine the size: an EC key under an ML-DSA chain takes 27 KiB.
func (s *Shelf) Fitting(keys []hsm.Key) int {
	room := packageRoom
	for i, k := range keys {
		if room -= s.size(k); room < 0 {
			return max(i, 1)
		}
	}
	return len(keys)
}

// size estimates the bytes of a key in a package. Wrapped, an RSA key takes six times its public key, and others less. So the larger
// proofs of ML-DSA keys fit into the receipt, too.
func (s *Shelf) size(k hsm.Key) int {
	const head = 1 << 10 // a secret key, or a package key for this key alone
	p := Packaged(k)
	p.Certificates = s.Packaged(k)
	text, _ := json.Marshal(p) // it has only text, numbers and bytes
	return len(text) + 6*len(k.Public) + head
}
