package model

import (
	"fmt"
	"strings"
	"time"
)

// Settings are what the whole cluster has one value of. A zero is not set: what holds then is said where the value
// is used.
type Settings struct {
	ClockLimit  int    `json:"clock_limit,omitempty"`  // seconds that the clock of another node may be off
	SessionIdle int    `json:"session_idle,omitempty"` // minutes without a click after which a session ends
	PackageLife int    `json:"package_life,omitempty"` // hours in which a package can be imported
	Notice      string `json:"notice,omitempty"`       // for whoever is about to log in

	RequirePasskey bool `json:"require_passkey,omitempty"` // WebConf wants a passkey or a certificate instead of a password
	Offline        bool `json:"offline,omitempty"`         // the cluster is an offline machine: see cluster/state/settings_offline.go

	Set     time.Time `json:"set,omitzero"` // when they were changed last
	By      string    `json:"by,omitempty"`
	Version uint64    `json:"version,omitempty"` // see cluster/rules/replaces.go
}

// CheckSettings tells whether a cluster can have these settings.
func CheckSettings(s Settings) error {
	return Check(
		CheckRange("the most that clocks may be apart, in seconds,", s.ClockLimit, 0, maxClockLimit),
		CheckRange("the minutes until an idle session ends", s.SessionIdle, 0, maxSessionIdle),
		CheckRange("the life of a package in hours", s.PackageLife, 0, maxPackageLife),
		checkNotice(s.Notice),
	)
}

func checkNotice(text string) error {
	return Optional(text, CheckLine("the notice", text, maxNotice))
}

// A Lease lets one person change the settings until it ends. It stays in the State after that, so that whoever held
// it before can be told who took it.
type Lease struct {
	ID     string    `json:"id"`
	Holder Actor     `json:"holder"`
	Node   string    `json:"node"` // where the holder took it
	Since  time.Time `json:"since"`
	Until  time.Time `json:"until"` // by the leader's clock, as all times of the State

	TakenFrom string `json:"taken_from,omitempty"` // id of the lease that it ended
	Before    *Actor `json:"before,omitempty"`     // who held that
}

// Held tells whether somebody holds the lease at the time now.
func (l Lease) Held(now time.Time) bool { return l.ID != "" && now.Before(l.Until) }

// HeldBy tells whether actor, working at node, is its holder. Root at the consoles of two nodes are two people.
func (l Lease) HeldBy(actor Actor, node string) bool {
	return l.ID != "" && l.Holder == actor && (actor.Kind == ByAccount || l.Node == node)
}

// Who names the holder for people.
func (l Lease) Who() string { return l.Holder.Name + " on " + l.Node }

// EndTime is how an error says when the lease ends.
func (l Lease) EndTime() string { return l.Until.UTC().Format("15:04:05 UTC") }

// Words say what is set, for a line of the audit trail.
func (s Settings) Words() string {
	var words []string
	add := func(format string, n int) {
		if n != 0 {
			words = append(words, fmt.Sprintf(format, n))
		}
	}
	add("clocks may be %d s apart", s.ClockLimit)
	add("idle sessions end after %d min", s.SessionIdle)
	add("packages are good for %d h", s.PackageLife)
	if s.RequirePasskey {
		words = append(words, "logins need a passkey or certificate")
	}
	if s.Offline {
		words = append(words, "offline machine")
	}
	if s.Notice != "" {
		words = append(words, "notice: "+s.Notice)
	}
	if len(words) == 0 {
		return "nothing is set"
	}
	return strings.Join(words, ", ")
}
