// Package settings reads and changes the cluster-wide settings.
package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Settings gives access to the cluster-wide settings. Changing them requires a lease.
type Settings struct {
	h          *acts.Host
	clockLimit time.Duration // of the node's configuration
}

func New(h *acts.Host, clockLimit time.Duration) *Settings {
	return &Settings{h: h, clockLimit: clockLimit}
}

// Defaults. That of the clock limit comes from the node's configuration.
const (
	// sessionIdle ends an unattended session.
	sessionIdle = 15 * time.Minute
	// packageLife is long enough to carry a package by hand, and short enough that a forgotten one is of no use later.
	packageLife = 7 * 24 * time.Hour
)

// ClockLimit returns the largest clock offset of another node at which certificates are still issued.
func (s *Settings) ClockLimit() time.Duration {
	return cmp.Or(time.Duration(s.h.State().Settings.ClockLimit)*time.Second, s.clockLimit)
}

// SessionIdle returns the idle timeout of console sessions.
func (s *Settings) SessionIdle() time.Duration {
	return cmp.Or(time.Duration(s.h.State().Settings.SessionIdle)*time.Minute, sessionIdle)
}

// PackageLife returns the validity of new packages.
func (s *Settings) PackageLife() time.Duration {
	return cmp.Or(time.Duration(s.h.State().Settings.PackageLife)*time.Hour, packageLife)
}

// Notice returns the text that is shown before login, or "".
func (s *Settings) Notice() string { return s.h.State().Settings.Notice }

// A setting is one line of the table of settings.
type setting struct {
	key   string
	unit  time.Duration                 // of the number; 0: a text, or yes or no
	field func(*model.Settings) *int    // of a number
	now   func(*Settings) time.Duration // the effective value
	flag  func(*model.Settings) *bool   // of a setting that is yes or no
	where string                        // the source of the default
}

// settings lists all settings in display order. Those of one node, such as its addresses, are in its configuration.
var settings = []setting{
	{key: "clock_limit", unit: time.Second, field: func(s *model.Settings) *int { return &s.ClockLimit }, now: (*Settings).ClockLimit, where: "configuration"},
	{key: "session_idle", unit: time.Minute, field: func(s *model.Settings) *int { return &s.SessionIdle }, now: (*Settings).SessionIdle, where: "default"},
	{key: "package_life", unit: time.Hour, field: func(s *model.Settings) *int { return &s.PackageLife }, now: (*Settings).PackageLife, where: "default"},
	{key: keyNotice},
	{key: "require_passkey", flag: func(s *model.Settings) *bool { return &s.RequirePasskey }},
	{key: keyOffline, flag: func(s *model.Settings) *bool { return &s.Offline }},
}

const (
	keyNotice  = "notice"
	keyOffline = "offline"
)

var unitWords = map[time.Duration]string{time.Second: "seconds", time.Minute: "minutes", time.Hour: "hours"}

// Keys returns the names of the settings.
func Keys() []string {
	var keys []string
	for _, s := range settings {
		keys = append(keys, s.key)
	}
	return keys
}

// Put parses one setting into s: a number in its unit, or a duration such as 30s or 2h. An empty text unsets it. The error is for users.
func Put(s *model.Settings, key, text string) error {
	i := slices.IndexFunc(settings, func(d setting) bool { return d.key == key })
	if i < 0 {
		return acts.Refuse("there is no setting %q; use one of %s", acts.Clipped(key), strings.Join(Keys(), ", "))
	}
	d, next := settings[i], *s
	text = strings.TrimSpace(text)
	switch {
	case key == keyNotice:
		next.Notice = text
	case d.flag != nil:
		yes, err := yesOrNo(key, text)
		if err != nil {
			return err
		}
		*d.flag(&next) = yes
	default:
		n, err := d.number(text)
		if err != nil {
			return err
		}
		*d.field(&next) = n
	}
	if err := model.CheckSettings(next); err != nil {
		return acts.Refuse("%w", err)
	}
	*s = next
	return nil
}

// yesOrNo reads a setting that is off by default.
func yesOrNo(key, text string) (bool, error) {
	switch strings.ToLower(text) {
	case "yes", "true", "on":
		return true, nil
	case "no", "false", "off", "":
		return false, nil
	}
	return false, acts.Refuse("%q is not a value for %s: enter yes or no", acts.Clipped(text), key)
}

// number reads a number of the setting's unit.
func (d setting) number(typed string) (int, error) {
	if typed == "" {
		return 0, nil
	}
	n, err := strconv.Atoi(typed)
	if err == nil && n > 0 {
		return n, nil
	}
	if t, err := text.ParsePeriod(typed); err == nil && t > 0 && t%d.unit == 0 {
		return int(t / d.unit), nil
	}
	return 0, acts.Refuse("%q is not a value for %s: enter a whole number of %s, such as 20 or 20%.1[3]s, or nothing for the default",
		acts.Clipped(typed), d.key, unitWords[d.unit])
}

// Value is the current value of one setting.
type Value struct {
	Key    string `json:"key"`
	Set    bool   `json:"set"`
	Value  string `json:"value"`          // the effective value: a number of units, or a text
	Unit   string `json:"unit,omitempty"` // seconds, minutes or hours
	Source string `json:"source"`         // cluster; if it is not set: configuration (of this node) or default

	Time time.Duration `json:"-"` // the number with its unit
}

// View lists the settings, and who is changing them.
type View struct {
	Settings []Value   `json:"settings"`
	Version  uint64    `json:"version"`
	Changed  time.Time `json:"changed,omitzero"`
	By       string    `json:"by,omitempty"`
	Lease    *Lease    `json:"lease,omitempty"` // missing while nobody changes them
}

// Lease is the exclusive right to change the settings.
type Lease struct {
	ID        string      `json:"id"`
	Holder    model.Actor `json:"holder"`
	Node      string      `json:"node"`
	Since     time.Time   `json:"since"`
	Until     time.Time   `json:"until"`
	Yours     bool        `json:"yours"`
	TakenFrom string      `json:"taken_from,omitempty"` // from whom it was taken over
}

// View returns the settings as actor sees them.
func (s *Settings) View(actor model.Actor) View {
	st := s.h.State()
	v := View{Version: st.Settings.Version, Changed: st.Settings.Set, By: st.Settings.By}
	for _, d := range settings {
		one := Value{Key: d.key, Source: cmp.Or(d.where, "default"), Unit: unitWords[d.unit]}
		switch {
		case d.key == keyNotice:
			one.Value, one.Set = st.Settings.Notice, st.Settings.Notice != ""
		case d.flag != nil:
			one.Set = *d.flag(&st.Settings)
			one.Value = "no"
			if one.Set {
				one.Value = "yes"
			}
		default:
			one.Time, one.Set = d.now(s), *d.field(&st.Settings) != 0
			one.Value = strconv.FormatFloat(float64(one.Time)/float64(d.unit), 'f', -1, 64)
		}
		if one.Set {
			one.Source = "cluster"
		}
		v.Settings = append(v.Settings, one)
	}
	if l := st.Lease; l.Held(time.Now()) {
		v.Lease = &Lease{ID: l.ID, Holder: l.Holder, Node: l.Node, Since: l.Since, Until: l.Until, Yours: l.HeldBy(actor, s.h.Name())}
		if l.Before != nil {
			v.Lease.TakenFrom = l.Before.String()
		}
	}
	return v
}

// Take acquires the lease. It fails while another user holds it.
func (s *Settings) Take(ctx context.Context, caller callers.Caller) error {
	return s.h.Apply(ctx, &commands.TakeLease{ID: model.NewID()}, caller)
}

// TakeOver ends the lease from, which the actor has seen, and begins the actor's own.
func (s *Settings) TakeOver(ctx context.Context, caller callers.Caller, from string) error {
	l := s.h.State().Lease
	if l.ID == "" || l.ID != from {
		return acts.Refuse("the person from whom you wanted to take over is no longer changing settings: reload the page")
	}
	return s.h.Apply(ctx, &commands.TakeOverLease{ID: model.NewID(), From: l.ID, Holder: l.Holder}, caller)
}

// Extend renews the lease for its full duration.
func (s *Settings) Extend(ctx context.Context, caller callers.Caller, lease string) error {
	if lease == "" {
		return errNoLease
	}
	return s.h.Apply(ctx, &commands.ExtendLease{ID: lease}, caller)
}

// Release ends the lease without a change.
func (s *Settings) Release(ctx context.Context, caller callers.Caller, lease string) error {
	if lease == "" {
		return errNoLease
	}
	return s.h.Apply(ctx, &commands.ReleaseLease{ID: lease}, caller)
}

var errNoLease = acts.Refuse("the lease is missing: create one first, and send its id")

// Save sets all settings, under a lease, in place of the version that the actor saw, and ends the lease.
func (s *Settings) Save(ctx context.Context, caller callers.Caller, lease string, version uint64, to model.Settings) error {
	if lease == "" {
		return errNoLease
	}
	_, err := s.h.Cluster.Apply(ctx, setCommand(lease, version, to), caller)
	return err
}

func setCommand(lease string, version uint64, to model.Settings) *commands.SetSettings {
	return &commands.SetSettings{Lease: lease, Replaces: version, ClockLimit: to.ClockLimit, SessionIdle: to.SessionIdle, PackageLife: to.PackageLife,
		Notice: to.Notice, RequirePasskey: to.RequirePasskey, Offline: to.Offline}
}

// review shows a change to the reviewer of ctx before the lease is taken, on a state in which the actor has it.
func (s *Settings) review(ctx context.Context, caller callers.Caller, to model.Settings) error {
	leased := *s.h.State().Whole()
	if err := state.CheckOffline(&leased); to.Offline && err != nil {
		return model.AsError(err)
	}

	leased.Lease = model.Lease{ID: model.NewID(), Holder: caller.Actor, Node: s.h.Name(), Until: time.Now().Add(model.LeaseTime)}
	return caller.Review(ctx, &leased, setCommand(leased.Lease.ID, leased.Settings.Version, to))
}

// DeclareOffline declares a cluster that was just created an offline machine.
func (s *Settings) DeclareOffline(ctx context.Context, caller callers.Caller) error {
	if err := s.Change(ctx, caller, map[string]string{keyOffline: "yes"}, false); err != nil {
		return fmt.Errorf(`the cluster was created, but not declared an offline machine (%w): run "keyferry cluster settings --offline"`, err)
	}
	return nil
}

// With returns the current settings with values applied.
func (s *Settings) With(values map[string]string) (model.Settings, error) {
	to := s.h.State().Settings
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if err := Put(&to, key, values[key]); err != nil {
			return to, err
		}
	}
	return to, nil
}

// Change acquires the lease, changes the named settings, and releases it. With takeOver, it takes the lease from its holder.
func (s *Settings) Change(ctx context.Context, caller callers.Caller, values map[string]string, takeOver bool) error {
	if len(values) == 0 {
		return acts.Refuse("name a setting to change: %s", strings.Join(Keys(), ", "))
	}
	to, err := s.With(values) // validate before taking the lease
	if err != nil {
		return err
	}
	if err := s.review(ctx, caller, to); err != nil {
		return err
	}
	err = s.Take(ctx, caller)
	if l := s.h.State().Lease; takeOver && errors.Is(err, model.Conflict) {
		err = s.TakeOver(ctx, caller, l.ID)
	}
	if err != nil {
		return err
	}
	st := s.h.State() // which Apply has brought up to the lease
	to, err = s.With(values)
	if err == nil {
		err = s.Save(ctx, caller, st.Lease.ID, st.Settings.Version, to)
	}
	if err != nil {
		release, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		if problem := s.Release(release, caller, st.Lease.ID); problem != nil {
			s.h.Log.Debug("the lease on the settings was not released, and ends automatically", "error", problem)
		}
		return fmt.Errorf("the settings were not changed: %w", err)
	}
	return nil
}
