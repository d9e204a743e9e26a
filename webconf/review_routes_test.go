package webconf

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
)

// Each exemption is a place where a person may confirm less than what happens.
func TestFewFormsAreExemptFromTheReview(t *testing.T) {
	const limit = 10

	var exempt []string
	for _, r := range consoleRoutes() {
		if r.Exemption() != "" {
			exempt = append(exempt, r.Key())
		}
	}

	if len(exempt) == 0 || len(exempt) > limit {
		t.Errorf("%d forms are exempt, and at most %d may be: %q", len(exempt), limit, exempt)
	}
}

// The review comes before the new code is shown, and is not repeated when the code is typed back.
func TestNewRecoveryCodeIsReviewedOnce(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	first, err := a.Backups.NewCode(root.Actor, false)
	succeeds(t, err)
	succeeds(t, a.Backups.ConfirmCode(t.Context(), root, first))

	a.slot(t, "ca", model.Generated)
	_, err = a.Issuing.Create(t.Context(), root, "ca", issuing.NewKey{Label: "root"})
	succeeds(t, err)
	a.sees(t, 1)
	nodetest.Settle(t, a.Member) // the backup of the new key changes the review
	before := a.State().Backup.Code.Digest()

	asked := b.send("/backups/code", "replace", "yes")
	asked.wants(t, http.StatusConflict, "Anyone with the new recovery code", "only with the previous recovery code")
	shown := b.confirmReview(asked)
	code := regexp.MustCompile(`class="paper">(.*?)<`).FindStringSubmatch(shown.body)
	if code == nil {
		t.Fatalf("no code after the review: %s", shown.text())
	}

	b.send("/backups/code/confirm", "code", code[1]).wants(t, http.StatusSeeOther)
	if a.State().Backup.Code.Digest() == before {
		t.Error("the code was not replaced")
	}
}
