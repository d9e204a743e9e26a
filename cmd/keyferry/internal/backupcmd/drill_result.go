package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups/drills"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/spf13/cobra"
)

// A drillResult is the JSON of "keyferry backup drill": the signed result, and the verdict on it.
type drillResult struct {
	syncpkg.Drill
	Keys     []drilledKey `json:"keys"`
	Verdict  string       `json:"verdict"`
	KeysOnly bool         `json:"keys_only"`        // the accounts in the backup could not restore the whole cluster
	SHA256   string       `json:"sha256,omitempty"` // of the backup file

	Carried *catalog.Carried `json:"carried,omitempty"` // with --kept-at

	record model.Drill
}

type drilledKey struct {
	syncpkg.DrilledKey
	OpenedOnly bool `json:"opened_only"` // it is intact, but was not tested in its slot
}

var drillVerdicts = map[catalog.DrillOutcome]string{
	catalog.DrillFailed: "failed", catalog.DrillIncomplete: "incomplete", catalog.DrillOpenedOnly: "not_proved",
	catalog.DrillPartial: "passed_for_named_slots", catalog.DrillKeysOnly: "passed_for_keys_only", catalog.DrillPassed: "passed",
}

// judgeDrill adds the cluster's record of a drill to its signed result, which covers only keys.
func judgeDrill(ctx context.Context, cl *api.Client, id string, d syncpkg.Drill) (drillResult, error) {
	v, err := api.GetBackupStatus.Call(ctx, cl, api.None{})
	if err != nil {
		return drillResult{}, fmt.Errorf("the drill has ended, but its verdict cannot be read: %w", err)
	}

	record := drills.Summary(id, model.Actor{}, d)
	if i := slices.IndexFunc(v.Drills, func(r model.Drill) bool { return r.ID == id }); i >= 0 {
		record = v.Drills[i]
	}

	keys := make([]drilledKey, len(d.Keys))
	for i, k := range d.Keys {
		keys[i] = drilledKey{k, d.OpenedOnly(k)}
	}
	return drillResult{Drill: d, Keys: keys, Verdict: drillVerdicts[catalog.OutcomeOf(record)], KeysOnly: record.KeysOnly,
		SHA256: record.SHA256, record: record}, nil
}

// carry records the place of the file, after a drill in which no key has failed.
func (r drillResult) carry(ctx context.Context, a *base.App, cl *api.Client, path, place string) error {
	if r.record.Proved == r.record.OpenedOnly {
		return errors.New("the place was not recorded, because no key was verified in its slot: activate the slots, and repeat the drill")
	}

	b, err := api.AddCarriedBackup.Call(ctx, cl, api.AddCarriedBackupRequest{SHA256: r.SHA256, File: filepath.Base(path), Place: place})
	if err != nil {
		return fmt.Errorf("the drill has ended, but the place is not recorded yet: %w", err)
	}

	r.Carried = &b
	return a.Print(r, func(row func(...any)) {
		row("")
		carriedLines(b, row)
	})
}

// finding returns the result of the command for a drill in which no key has failed.
func (r drillResult) finding(a *base.App, c *cobra.Command) error {
	switch {
	case r.record.OpenedOnly > 0:
		return base.WithStatus(base.ExitNo, fmt.Errorf("the restore of %s is not proved, because the token of the slot has not tested that",
			base.Count(r.record.OpenedOnly, "key")))
	case !r.record.Passed():
		return a.Found(c, "the drill is incomplete: the backup lacks %s", base.Count(r.record.Absent-r.record.Excused, "key"))
	case r.KeysOnly:
		return a.Found(c, "the drill has passed for keys only")
	}
	return nil
}
