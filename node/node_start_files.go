package node

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/keyferry/keyferry/node/members/datadir"
)

// inUseWait is how long a start waits for the daemon before it to end.
const inUseWait = 5 * time.Second

// checkFiles names the files in the data directory that are damaged or missing. It mends those that need no decision, and fails
// if there are others.
// It first waits a moment if another daemon still uses the directory.
func checkFiles(cfg Config) (datadir.Report, error) {
	r, err := datadir.Inspect(cfg.Dir)
	for end := time.Now().Add(inUseWait); err == nil && r.InUse && time.Now().Before(end); {
		time.Sleep(50 * time.Millisecond)
		r, err = datadir.Inspect(cfg.Dir)
	}
	if err != nil {
		return r, fmt.Errorf("data directory: %w", err)
	}
	if r.InUse {
		return r, fmt.Errorf("%s is in use: is another keyferry running on this data directory?", filepath.Join(cfg.Dir, "node.db"))
	}
	if err := r.Err(datadir.Repairable); err != nil {
		return r, err
	}

	for _, f := range r.Findings {
		if f.Grade == datadir.Mended {
			cfg.Log.Warn("a file is damaged or missing", "file", f.Path, "problem", f.Problem, "next", f.Remedy)
		}
	}

	plan, err := r.Plan(datadir.Damaged)
	if err != nil {
		return r, err
	}

	switch aside, err := plan.Apply(); {
	case err != nil && plan.Rejoins:
		return r, err
	case err != nil: // a node starts on a full disk, too
		cfg.Log.Warn("damaged files cannot be set aside", "error", err)
	case aside != "":
		cfg.Log.Warn("files were set aside", "directory", aside)
	}

	return r, nil
}
