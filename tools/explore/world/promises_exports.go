package world

import (
	"slices"
	"strings"
)

var (
	ClosedExports   = Kind{"a key is exported although no export is open", true}
	recipientIsLost = Kind{"an exported key does not list its recipient", true}
)

const RecipientName = "successor"

// checkExported: a key lists its recipient, unless Keyferry says that it has lost a part of its history.
func (w *World) checkExported(v *View) error {
	for _, k := range w.Keys {
		if r, _ := v.Row(k); !k.Exported || len(r.Holders) == 0 {
			continue
		}

		var answer struct {
			Grants  []Grant
			Unknown []string
		}
		if err := w.First().Get("/slots/"+k.Slot+"/key/"+k.Fingerprint+"/access", &answer); err != nil {
			return err
		}

		lost := slices.ContainsFunc(answer.Unknown, func(text string) bool { return strings.HasPrefix(text, "Which exports") })
		if !lost && !slices.Contains(answer.Grants, Grant{"exported", RecipientName}) {
			return w.Broken(recipientIsLost, "%s lists %v", k, answer.Grants)
		}
	}
	return nil
}
