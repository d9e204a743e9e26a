package catalog

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// EarlierCards says who can open a backup that some keys of a slot still need, and that is from before the cards were last chosen.
type EarlierCards struct {
	Slot    string   `json:"slot"`
	Need    int      `json:"need"`    // how many of the holders must take part
	Holders []string `json:"holders"` // the people whose cards of that time are still in use
}

// EarlierCardsOf returns the cards that some keys need instead of the current ones, in the order of the keys.
func EarlierCardsOf(b model.Backup, keys []Key) (list []EarlierCards) {
	seen := map[[2]string]bool{}
	for _, k := range keys {
		id := [2]string{k.Slot, k.earlierOpens}
		if !k.Earlier || seen[id] {
			continue
		}
		seen[id] = true

		i := slices.IndexFunc(b.Earlier, func(e model.EarlierKey) bool { return e.Opens == k.earlierOpens })
		if i >= 0 && b.Earlier[i].Need > 0 {
			list = append(list, EarlierCards{Slot: k.Slot, Need: b.Earlier[i].Need, Holders: holdersNow(b.Cards, b.Earlier[i].Cards)})
		}
	}
	return list
}

// holdersNow returns the people who have those of some earlier cards that are still in use. A card may have been handed over since.
func holdersNow(now model.BackupCards, earlier []model.BackupCard) (names []string) {
	for _, card := range earlier {
		if !now.InUse(card.Point) {
			continue
		}
		if holder := now.Known[now.Find(card.Point)].Holder; !slices.Contains(names, holder) {
			names = append(names, holder)
		}
	}
	return names
}
