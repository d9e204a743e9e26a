package datadir

import (
	"errors"
	"strings"
)

// A Grade says what it takes to mend a file.
type Grade int

const (
	Unchecked  Grade = iota // nothing is known to be wrong
	Mended                  // the daemon starts, and mends it
	Repairable              // the daemon does not start before Repair
	Lost                    // no other node can give it back
)

// A Finding is a file that is damaged, missing or not checked.
type Finding struct {
	Path    string
	Problem string // continues a sentence that begins with Path
	Grade   Grade
	Remedy  string

	aside string // the file or directory that mending moves out of the way; may be empty
}

func (f Finding) String() string { return f.Path + " " + f.Problem + ". " + f.Remedy }

// A Report is the result of Inspect.
type Report struct {
	Dir      string
	Findings []Finding // the worst first
	InUse    bool      // a daemon runs on the directory
	Alone    bool      // the node is a member, and knows no other
	Behind   bool      // the node starts with an older state than it had

	identityLost bool // the store or the node key is lost
	rejoining    bool // the node has no state of its own, and has not caught up
	outside      bool // the node belongs to no cluster
	removed      bool // it knows that its cluster has removed it
}

// Err returns the findings of a grade and worse as one error, or nil.
func (r Report) Err(from Grade) error {
	var lines []string
	for _, f := range r.Findings {
		if f.Grade >= from {
			lines = append(lines, f.String())
		}
	}
	if lines == nil {
		return nil
	}
	return errors.New(strings.Join(lines, "\n"))
}

const (
	stopToCheck = "To check all of it, stop the daemon."
	runRepair   = `Stop the daemon and run "keyferry repair": the next start then takes the cluster's data from the other nodes.`
)

func restoreIdentity(name string) string {
	return "No other node has it: restore " + name + " from a copy. Without one, this node has lost its identity, the owner key if it had that, " +
		"and its stored codes, so its tokens of generated slots stay closed. " +
		`Then run "keyferry repair --start-over", and replace the node, or restore a backup if it was the only one.`
}

func restoreState(dir string) string {
	return "This node knows no other node that has the cluster's data: restore " + dir + " from a copy. " +
		`Without a copy, run "keyferry repair --start-over", and restore a backup. ` +
		"Accounts, settings and the audit log since that backup are then lost, but not the keys in the HSM or their stored codes."
}
