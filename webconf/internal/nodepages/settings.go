package nodepages

import (
	"errors"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/settings"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A SettingsView is the data of the page of the cluster's settings.
type SettingsView struct {
	Node    string
	Rows    []settingRow
	Version uint64
	Changed time.Time
	By      string
	Lease   *settings.Lease // of the person who is changing the settings
	Lost    bool            // it was taken over from whoever looks
	Editing bool            // the form is there: the lease is theirs, or what they entered must not be lost
	Said    string          // what was just done
	Idle    string          // what holds, for the hints
}

// Mine tells whether whoever looks may save.
func (v SettingsView) Mine() bool { return v.Lease != nil && v.Lease.Yours }

// YesOrNo returns the choices of a setting that is off by default.
func (v SettingsView) YesOrNo() []base.Choice {
	return []base.Choice{{Value: "no", Words: "No", Chosen: true}, {Value: "yes", Words: "Yes"}}
}

// Minutes is how long a lease lasts.
func (v SettingsView) Minutes() int { return int(model.LeaseTime.Minutes()) }

// A settingRow is one setting as it is.
type settingRow struct {
	Key, Name, Effect string
	Now               string
	Source            string
	Set               bool
}

// settingWords are the name of a setting and what it does.
var settingWords = map[string][2]string{
	"clock_limit":     {"Maximum clock difference", "A node whose clock differs by more cannot join and gets no certificate."},
	"session_idle":    {"Session idle time", "After this time of inactivity, people must log in again. Applies to every node."},
	"package_life":    {"Package validity", "How long a package with keys can be imported after it was created."},
	"notice":          {"Login notice", "Shown to everybody who opens WebConf, even without an account."},
	"require_passkey": {"Require a passkey or certificate", "People who have neither can use their password only to add one."},
	"offline":         {"Offline machine", "It is switched off between ceremonies, so closed slots and missed backups raise no alerts."},
}

func newSettingRow(s settings.Value, here string) settingRow {
	r := settingRow{Key: s.Key, Name: settingWords[s.Key][0], Effect: settingWords[s.Key][1], Now: s.Value, Set: s.Set}
	if s.Unit != "" {
		r.Now = words.Span(s.Time)
	}
	switch s.Source {
	case "cluster":
		r.Source = "set here for all nodes"
	case "configuration":
		r.Source = "not set here: configuration of " + here
	default:
		r.Source = "not set"
	}
	return r
}

// NewSettingsView returns the cluster's settings as an actor sees them.
func NewSettingsView(here string, s settings.View, actor model.Actor) SettingsView {
	v := SettingsView{Node: here, Version: s.Version, Changed: s.Changed, By: s.By, Lease: s.Lease}
	for _, one := range s.Settings {
		v.Rows = append(v.Rows, newSettingRow(one, here))
	}
	v.Lost = s.Lease != nil && !s.Lease.Yours && s.Lease.TakenFrom == actor.String()
	v.Editing = v.Mine()
	return v
}

// settingsPage shows the settings, and the form to whoever holds the lease.
func settingsPage(c *base.Call) error { return showSettings(c, nil, "") }

// showSettings shows a form with what was entered, where there is one.
func showSettings(c *base.Call, f *base.Form, said string) error {
	s := c.Member.Settings.View(c.Actor)
	v := NewSettingsView(c.Member.Name(), s, c.Actor)
	v.Said = said
	if f == nil {
		f = base.NewForm("settings", PresentSettings(s))
	} else {
		v.Editing = true
	}
	return c.Show(base.Page{Name: "settings", Title: "Cluster settings", Nav: "/cluster/settings", Live: !v.Editing, Form: f, Data: v})
}

// PresentSettings is what stands in the form at first: nothing where nothing is set.
func PresentSettings(s settings.View) map[string]string {
	values := map[string]string{}
	for _, one := range s.Settings {
		if one.Set {
			values[one.Key] = one.Value
		}
	}
	return values
}

// entered is the form with what was entered, or nil where there was nothing yet.
func entered(f *base.Form) *base.Form {
	for _, key := range settings.Keys() {
		if f.Values.Has(key) {
			return f
		}
	}
	return nil
}

// held does something about the lease. What was entered is shown again, whatever comes of it.
func held(c *base.Call, said string, do func(f *base.Form) error) error {
	f := c.ReadForm("settings")
	if err := do(f); err != nil {
		return refusedSettings(c, f, err)
	}
	if f = entered(f); f == nil {
		return c.Done("/cluster/settings", said)
	}
	return showSettings(c, f, said)
}

// refusedSettings shows the form again, with what is wrong: mostly that somebody else has the lease now.
func refusedSettings(c *base.Call, f *base.Form, err error) error {
	status := httperr.Classify(err).Status
	if err := f.Blame("", err); err != nil {
		return err
	}
	if errors.Is(err, model.Conflict) || errors.Is(err, model.Expired) || errors.Is(err, model.Changed) || acts.IsRefusal(err) {
		f.Status = status
	}
	if entered(f) == nil { // nothing to keep: the page with what is wrong
		s := c.Member.Settings.View(c.Actor)
		kept := base.NewForm("settings", PresentSettings(s))
		kept.Errors, kept.Status = f.Errors, f.Status
		v := NewSettingsView(c.Member.Name(), s, c.Actor)
		return c.Show(base.Page{Name: "settings", Title: "Cluster settings", Nav: "/cluster/settings", Form: kept, Data: v})
	}
	return showSettings(c, f, "")
}

func beginSettings(c *base.Call) error {
	return held(c, "You can now change the settings.", func(*base.Form) error { return c.Member.Settings.Take(c.Request().Context(), c.Caller()) })
}

func takeOverSettings(c *base.Call) error {
	return held(c, "You have taken over. You can now change the settings.", func(f *base.Form) error {
		return c.Member.Settings.TakeOver(c.Request().Context(), c.Caller(), f.Text("from"))
	})
}

func extendSettings(c *base.Call) error {
	return held(c, "Your editing time has been extended.", func(f *base.Form) error {
		return c.Member.Settings.Extend(c.Request().Context(), c.Caller(), f.Text("lease"))
	})
}

// releaseSettings throws away what was entered: that is what it is for.
func releaseSettings(c *base.Call) error {
	f := c.ReadForm("settings")
	if err := c.Member.Settings.Release(c.Request().Context(), c.Caller(), f.Text("lease")); err != nil {
		return refusedSettings(c, f, err)
	}
	return c.Done("/cluster/settings", "Nothing was changed. Other people can now change the settings.")
}

func saveSettings(c *base.Call) error {
	f := c.ReadForm("settings")
	version, err := f.Version("version")
	if err != nil {
		return err
	}
	to := c.Member.State().Settings
	if version == nil {
		version = &to.Version
	}
	for _, key := range settings.Keys() {
		if !f.Values.Has(key) { // a program that names only some
			continue
		}
		if err := settings.Put(&to, key, f.Text(key)); err != nil {
			f.Fail(key, "%s", words.Sentence(err.Error()))
		}
	}
	if to.RequirePasskey && !c.Member.State().Settings.RequirePasskey && c.Session.Data.ByPassword {
		f.Fail("require_passkey", "Log in with a passkey or certificate before you require one, so that you know that it works.")
	}
	if !f.OK() {
		return showSettings(c, f, "")
	}
	if err := c.Member.Settings.Save(c.Request().Context(), c.Caller(), f.Text("lease"), *version, to); err != nil {
		return refusedSettings(c, f, err)
	}
	return c.Done("/cluster/settings", "The settings have been changed on every node.")
}
