package apiserver

import (
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/status/register"
)

func listCertificates(c *call, q api.ListCertificatesRequest) (answer api.ListCertificatesResponse, err error) {
	filter := register.Filter{Slot: q.Slot, Text: q.Text, Show: q.State, Days: int(min(q.Days, register.MaxDays+1))}
	if err := filter.Check(); err != nil {
		return answer, err
	}
	if err := c.checkSlotFilter(q.Slot); err != nil {
		return answer, err
	}

	// A script may have stored a certificate just now.
	c.lookAtSlots(q.Slot)

	r := register.Of(c.situation())
	r.AddNames()
	list := r.Select(filter)
	slices.SortStableFunc(list, register.ByExpiry)

	answer.Gaps = r.Gaps(filter)
	answer.Certificates, err = paginate(c, q.Page, list, func(c *register.Certificate) string {
		return c.Slot + "/" + c.Key + "/" + c.Serial + "/" + c.SHA256
	})
	return answer, err
}
