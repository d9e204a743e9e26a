package restoreflow

import (
	"slices"
	"testing"
)

func TestFilesCodesAndStopsAreAudited(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	m := newMember(t, restored(lost))
	m.add(archive{state: lost})
	m.unlock(recoveryCode)
	m.StopEverywhere(t.Context(), cleo)
	m.StopEverywhere(t.Context(), sam) // nothing is left to stop

	got := m.replica.notes
	if want := []string{"root restore.add-file", "root restore.unlock", "cleo restore.stop"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
