package local

import "github.com/keyferry/keyferry/cluster/callers"

// IsDryRun reports whether a request only asks for its review. It is for an action that records something although it is refused, and so
// never reaches the command at which a dry run stops.
func IsDryRun(caller callers.Caller) bool {
	r, knows := caller.Reviewer.(interface{ IsDryRun() bool })
	return knows && r.IsDryRun()
}
