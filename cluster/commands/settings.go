package commands

import "github.com/keyferry/keyferry/cluster/model"

// settingsObject is the object of everything about settings in the audit trail.
const settingsObject = "settings/cluster"

// TakeLease begins to change the settings: it is refused while somebody else does. Whoever holds the lease already
// keeps it, for its full time from now on.
type TakeLease struct {
	ID string `json:"id"`
}

func (c *TakeLease) Kind() string               { return "lease.take" }
func (c *TakeLease) Describe() (string, string) { return settingsObject, "" }
func (c *TakeLease) Validate() error            { return model.CheckToken("lease id", c.ID) }

// TakeOverLease ends the lease of somebody else and begins one's own. It names whom it takes it from, as its author
// saw it, so that nobody is pushed out whom they did not mean.
type TakeOverLease struct {
	ID     string      `json:"id"`
	From   string      `json:"from"`   // id of the lease to end
	Holder model.Actor `json:"holder"` // of that lease
}

func (c *TakeOverLease) Kind() string { return "lease.take-over" }

func (c *TakeOverLease) Describe() (string, string) {
	return settingsObject, "from " + c.Holder.String()
}

func (c *TakeOverLease) Validate() error {
	return model.Check(model.CheckToken("lease id", c.ID), model.CheckToken("id of the lease to take over", c.From), c.Holder.Validate())
}

// ExtendLease gives the holder the full time from now on.
type ExtendLease struct {
	ID string `json:"id"`
}

func (c *ExtendLease) Kind() string               { return "lease.extend" }
func (c *ExtendLease) Describe() (string, string) { return settingsObject, "" }
func (c *ExtendLease) Validate() error            { return model.CheckToken("lease id", c.ID) }

// ReleaseLease lets others change the settings, without a change.
type ReleaseLease struct {
	ID string `json:"id"`
}

func (c *ReleaseLease) Kind() string               { return "lease.release" }
func (c *ReleaseLease) Describe() (string, string) { return settingsObject, "" }
func (c *ReleaseLease) Validate() error            { return model.CheckToken("lease id", c.ID) }

// SetSettings changes the settings, all of them, and ends the lease.
type SetSettings struct {
	Lease    string `json:"lease"`
	Replaces uint64 `json:"replaces"` // the version that its author saw

	ClockLimit  int    `json:"clock_limit,omitempty"` // as in Settings
	SessionIdle int    `json:"session_idle,omitempty"`
	PackageLife int    `json:"package_life,omitempty"`
	Notice      string `json:"notice,omitempty"`

	RequirePasskey bool `json:"require_passkey,omitempty"`
	Offline        bool `json:"offline,omitempty"`
}

func (c *SetSettings) Kind() string { return "settings.set" }

func (c *SetSettings) Describe() (string, string) {
	return settingsObject, model.ClipTo(c.Settings().Words(), model.MaxText-10)
}

func (c *SetSettings) Settings() model.Settings {
	return model.Settings{ClockLimit: c.ClockLimit, SessionIdle: c.SessionIdle, PackageLife: c.PackageLife, Notice: c.Notice,
		RequirePasskey: c.RequirePasskey, Offline: c.Offline}
}

func (c *SetSettings) Validate() error {
	return model.Check(model.CheckToken("lease id", c.Lease), model.CheckSettings(c.Settings()))
}
