package audit

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// CheckPeriod refuses a period that ends before it begins. Its empty result would look like proof that nothing has happened. A zero time
// is no bound.
func CheckPeriod(since, until time.Time) error {
	if until.IsZero() || !since.After(until) {
		return nil
	}
	return model.Errorf(model.Invalid, "the period ends at %s, before it begins at %s", until.UTC().Format(time.RFC3339), since.UTC().Format(time.RFC3339))
}
