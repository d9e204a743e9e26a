package commands

import "github.com/keyferry/keyferry/cluster/model"

// A drill tests whether the keys of a backup can be restored, without restoring them. Nodes report the result of each drill, and what it
// has shown of each key.

// RecordDrill is a node's report of a drill.
type RecordDrill struct {
	Drill model.Drill `json:"drill"`
}

func (c *RecordDrill) Kind() string               { return "backup.drilled" }
func (c *RecordDrill) Describe() (string, string) { return "backup/" + c.Drill.Backup, "" }

func (c *RecordDrill) Validate() error {
	d := c.Drill
	for _, n := range []int{d.Proved, d.Failed, d.Absent, d.Excused, d.OpenedOnly} {
		if err := model.CheckRange("number of keys in the drill", n, 0, 1<<30); err != nil {
			return err
		}
	}
	return model.Check(
		model.CheckToken("id of the drill", d.ID),
		model.CheckLine("who ran the drill", d.By, model.MaxText),
		model.CheckToken("id of the backup", d.Backup),
		model.CheckName("node of the backup", d.From),
		model.CheckInstant("time of the backup", d.Made),
		model.CheckText("digest of what opened the backup", d.Opens, model.MaxText),
		model.Optional(d.SHA256, checkFileDigest(d.SHA256)),
	)
}

// ReportTested is a node's report of the keys of one slot that had the same result in a drill.
type ReportTested struct {
	Slot   string   `json:"slot"`
	Opens  string   `json:"opens"`
	Result string   `json:"result"`
	Keys   []string `json:"keys"` // fingerprints

	From  string `json:"from,omitempty"`  // the node that created the backup
	Index uint64 `json:"index,omitempty"` // the log index of the state in the backup
}

func (c *ReportTested) Kind() string               { return "backup.tested" }
func (c *ReportTested) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportTested) Validate() error {
	results := []string{model.TestVerified, model.TestFailed, model.TestMissing}
	if c.From != "" {
		if err := model.CheckName("node of the backup", c.From); err != nil {
			return err
		}
		results = append(results, model.TestOpened)
	}
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckHash("digest of what opened the backup", c.Opens),
		checkFingerprints(c.Keys),
		model.CheckOneOf("result", c.Result, results...),
	)
}

// Replaces reports whether the report says at least as much about a key as an earlier result.
func (c *ReportTested) Replaces(old model.Tested) bool {
	if c.Result == model.TestVerified || c.Result == model.TestFailed {
		return true
	}
	// The weaker results, TestOpened and TestMissing, never replace a failure. They replace a result for other secrets, and TestOpened also
	// replaces any result but TestVerified.
	return old.Result != model.TestFailed && (old.Opens != c.Opens || (c.Result == model.TestOpened && old.Result != model.TestVerified))
}
