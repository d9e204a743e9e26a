package catalog

import (
	"cmp"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
)

// Remaining says which copies of its former keys stay when the removed tokens of a slot are forgotten, in sentences. It cannot name
// the backups, since nodes report only those of current keys.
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
