package webconf

import "testing"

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
