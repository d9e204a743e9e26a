package webconf

import (
	"net/http"
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// rehearsalPages are the result of a rehearsal without keys, with all of them, and with one missing.
func rehearsalPages(text string) (list []base.Page) {
	tokens := []rehearse.Token{{Module: "soft", Serial: text}, {Slot: text, Module: text, Serial: text}}
	erasure := rehearse.Erase(text, text, tokens, map[string]string{"soft": text})
	keys := []rehearse.Key{{Slot: text, Label: text, Restored: true, Nodes: []string{text}}, {Slot: text, Label: text, Problem: text}}
	for n := range 3 {
		p := backuppages.RehearsalPageOf(rehearse.Result{Started: time.Now(), Created: time.Now(), From: text, Keys: keys[:n], Missing: n / 2,
			Nodes: []string{text, "node2"}, Erasure: erasure})
		p.Rehearsal = true
		list = append(list, p)
	}

	var choice backuppages.RestoreView
	choice.Rehearsal = true
	return append(list, backuppages.RestorePageOf(choice, base.NewForm("restore", nil)))
}

func TestRehearsalIsAChoiceOfThePage(t *testing.T) {
	t.Parallel()
	fresh, empty := newAppliance(t, "node9")
	b := withCode(t, fresh, empty)
	b.get("/restore").wants(t, http.StatusOK, "This is a real restore", "Switch to a rehearsal")
	b.follow(b.post("/restore/rehearsal", "rehearsal", "yes")).wants(t, http.StatusOK, "This is a rehearsal")
	b.follow(b.post("/restore/discard")).wants(t, http.StatusOK, "This is a rehearsal")
	b.follow(b.post("/restore/rehearsal")).wants(t, http.StatusOK, "This is a real restore")
}
