package notify

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// retries tracks, by recipient, the changes since its last attempt. The backoff after a failure applies only while there are
// none. It is not in the ledger, so a new leader retries immediately.
type retries map[string]*retry

type retry struct {
	tried   map[news]bool        // in the last attempt
	renewed map[string]time.Time // Outlet.Renewed by node; only compared with itself, since clocks differ
	hopeful string               // a node that has reloaded or successfully tested the recipient since the last attempt
}

// news identifies the content of a message.
type news struct {
	key, severity string
	ended         bool
}

func newsOf(n cluster.Notice) news { return news{n.Key(), n.Severity, !n.Ended.IsZero()} }

func (all retries) of(recipient string) *retry {
	if all[recipient] == nil {
		all[recipient] = &retry{renewed: map[string]time.Time{}}
	}
	return all[recipient]
}

// meet records reloads and successful tests.
func (all retries) meet(byNode map[string][]Outlet) {
	for node, outlets := range byNode {
		for _, out := range outlets {
			if r := all.of(out.Name); !r.renewed[node].Equal(out.Renewed) {
				r.renewed[node], r.hopeful = out.Renewed, node
			}
		}
	}
}

// changed reports whether an attempt with these notices would differ from the last one.
func (r *retry) changed(due []cluster.Notice) bool {
	return r.hopeful != "" || slices.ContainsFunc(due, func(n cluster.Notice) bool { return !r.tried[newsOf(n)] })
}

func (r *retry) begin(due []cluster.Notice) {
	r.tried, r.hopeful = map[news]bool{}, ""
	for _, n := range due {
		r.tried[newsOf(n)] = true
	}
}
