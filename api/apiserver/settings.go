package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node/members/settings"
)

func settingsRoutes() []route {
	return []route{
		handleSettings(api.GetSettings, func(*call, api.None) error { return nil }),
		handleSettings(api.ChangeSettings, changeSettings),
		handleSettings(api.TakeSettingsLease, takeSettingsLease),
		handleSettings(api.ExtendSettingsLease, extendSettingsLease),
		handleSettings(api.ReleaseSettingsLease, releaseSettingsLease),
	}
}

// handleSettings binds an operation that responds with the settings as they are afterwards.
func handleSettings[Q any](op api.Op[Q, settings.View], handler func(*call, Q) error) route {
	return handle(op, func(c *call, q Q) (settings.View, error) {
		if err := handler(c, q); err != nil {
			return settings.View{}, err
		}
		return c.m.Settings.View(c.actor), nil
	})
}

func changeSettings(c *call, q api.ChangeSettingsRequest) error {
	if q.Lease == "" {
		return c.m.Settings.Change(c.ctx, c.caller(), q.Values, q.TakeOver)
	}
	if q.TakeOver || q.Version == nil || len(q.Values) == 0 {
		return httperr.Invalid("with a lease, give the version that you saw and the values to change, and no take_over")
	}
	to, err := c.m.Settings.With(q.Values)
	if err != nil {
		return err
	}
	return c.m.Settings.Save(c.ctx, c.caller(), q.Lease, *q.Version, to)
}

func takeSettingsLease(c *call, q api.TakeSettingsLeaseRequest) error {
	if q.TakeOver == "" {
		return c.m.Settings.Take(c.ctx, c.caller())
	}
	return c.m.Settings.TakeOver(c.ctx, c.caller(), q.TakeOver)
}

func extendSettingsLease(c *call, q api.LeaseRef) error {
	return c.m.Settings.Extend(c.ctx, c.caller(), q.Lease)
}

func releaseSettingsLease(c *call, q api.LeaseRef) error {
	return c.m.Settings.Release(c.ctx, c.caller(), q.Lease)
}
