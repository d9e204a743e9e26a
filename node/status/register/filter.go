package register

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/query"
)

// A Filter selects certificates. The zero value selects all.
type Filter struct {
	Slot string // those in the slot, and those that its keys have signed
	Text string // a query.Query, which also matches alternative names
	Show string // one of Choices
	Days int    // those that are Watched and expire within that time, and those whose expiry is not known
}

// ShowDue selects the certificates that expire soon or have expired.
const ShowDue = "due"

// MaxDays limits Filter.Days.
const MaxDays = 36500

// Choices returns the values of Filter.Show: the states, ShowDue and two kinds.
func Choices() (list []string) {
	for _, s := range States {
		list = append(list, string(s))
	}
	return append(list, ShowDue, string(Signed), string(Keyless))
}

// Check returns an error for people if the filter is not valid.
func (f Filter) Check() error {
	if f.Show != "" && !slices.Contains(Choices(), f.Show) {
		return model.Errorf(model.Invalid, "the list of certificates cannot show %q: choose one of %s", acts.Clipped(f.Show), strings.Join(Choices(), ", "))
	}
	if f.Days < 0 || f.Days > MaxDays {
		return model.Errorf(model.Invalid, "the number of days must be from 1 to %d", MaxDays)
	}
	return nil
}

// Select returns the certificates that a filter selects, in a new slice.
func (r *Register) Select(f Filter) []*Certificate {
	q := query.Parse(f.Text)
	if q.Text != "" {
		r.AddNames()
	}

	end := r.s.Now.AddDate(0, 0, f.Days)
	list := []*Certificate{}
	for _, c := range r.All {
		inTime := f.Days == 0 || c.State == Unknown || (c.Watched(r.s.Now) && !c.Until.After(end))
		if inTime && c.isIn(f.Slot) && c.is(f.Show) && (q.Text == "" || c.matches(q)) {
			list = append(list, c)
		}
	}
	return list
}

func (c *Certificate) isIn(slot string) bool {
	return slot == "" || c.Slot == slot || c.signer.Slot == slot
}

func (c *Certificate) is(show string) bool {
	switch show {
	case "":
		return true
	case ShowDue:
		return c.State == Expiring || c.State == Expired
	case string(Signed):
		return !c.Signed.IsZero()
	case string(Keyless):
		return c.Kind == Keyless
	}
	return string(c.State) == show
}

func (c *Certificate) matches(q query.Query) bool {
	switch {
	case q.IsSerial(c.Serial) || q.IsPrefixOf(c.SHA256) || q.In(c.Subject) || slices.ContainsFunc(c.Hosts, q.In):
		return true
	case c.coverage != nil:
		return q.MatchesKey(c.Slot, &c.coverage.Key)
	case c.keyless != nil:
		return q.In(c.keyless.Label + " " + c.keyless.Subject)
	}
	return c.Key != "" && (q.In(c.Label) || q.IsPrefixOf(c.Key))
}
