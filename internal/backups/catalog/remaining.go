package catalog

import (
	"cmp"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
)

// Remaining describes the copies of a slot's former keys that remain when its removed tokens are forgotten. It cannot name the
// backups, since nodes report only those of current keys.
func Remaining(s *cluster.State, slot cluster.Slot) (sentences []string) {
	var escrowed []Key
	for fp, k := range inOrder(slot.Former.Keys) {
		if e, kept := s.Escrow.Keys[fp]; kept {
			escrowed = append(escrowed, Key{Label: cmp.Or(k.Label, e.Label, fmt.Sprintf("%.16s", fp))})
		}
	}
	if len(escrowed) > 0 {
		sentences = append(sentences, "Escrow still has the "+Named(escrowed)+".")
	}
	if s.Backup.Code.Digest() != "" {
		sentences = append(sentences, "Stored and downloaded backups from before the removal still have the keys that were extractable then.")
	}
	return sentences
}
