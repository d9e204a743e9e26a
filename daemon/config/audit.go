package config

import "fmt"

// Audit limits the files in which a node keeps the audit log.
type Audit struct {
	KeepDays  int `toml:"keep_days,omitempty" comment:"remove a file when its newest entry is older than this many days; default: 0, never"`
	MaxSizeMB int `toml:"max_size_mb,omitempty" comment:"remove the oldest files while all have more megabytes than this, at least 20; default: 0, no limit"`
}

const (
	maxKeepDays = 100 * 366
	minSizeMB   = 20 // the files with the entries of the replicated state always stay
	maxSizeMB   = 1 << 30
)

func (c *Audit) check() error {
	switch {
	case c == nil:
	case c.KeepDays < 0 || c.KeepDays > maxKeepDays:
		return fmt.Errorf("audit.keep_days must be from 1 to %d, or 0 to keep all files, not %d", maxKeepDays, c.KeepDays)
	case c.MaxSizeMB != 0 && (c.MaxSizeMB < minSizeMB || c.MaxSizeMB > maxSizeMB):
		return fmt.Errorf("audit.max_size_mb must be from %d to %d, or 0 for no limit, not %d", minSizeMB, maxSizeMB, c.MaxSizeMB)
	}
	return nil
}
