package acts

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestWrongSecretsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limit wrongSecrets
		summaries := make(chan int, 2)
		entries := 0
		summarize := func(_ WrongSecret, count int) { summaries <- count }
		for range 1000 {
			if limit.admit(WrongSecret{Act: model.NoteWrongEnrollment}, summarize) {
				entries++
			}
		}

		if !limit.admit(WrongSecret{Act: model.NoteWrongToOpen}, summarize) {
			t.Error("wrong enrollment codes hide a wrong recovery code")
		}

		time.Sleep(3 * wrongSecretPeriod)
		if count := <-summaries; entries != wrongSecretEntries || entries+count != 1000 || len(summaries) > 0 {
			t.Errorf("%d entries, then a count of %d and %d more", entries, count, len(summaries))
		}

		limit.reportAll(summarize)
		if len(summaries) > 0 {
			t.Error("a stop repeats a count")
		}
	})
}
