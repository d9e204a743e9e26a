package webconf

import (
	"cmp"

	"github.com/keyferry/keyferry/internal/certs"
	"github.com/keyferry/keyferry/node/issuing"
)

// apiOrder is an order in JSON. Its own fields hide those of the order, to tell an empty value, which removes, from none.
type apiOrder struct {
	issuing.Order
	Organization *string  `json:"organization"`
	Unit         *string  `json:"organizational_unit"`
	Locality     *string  `json:"locality"`
	State        *string  `json:"state"`
	Country      *string  `json:"country"`
	Hosts        []string `json:"alternative_names"`
}

// order returns the key that a call is about, and the order for it.
func (q apiOrder) order(c *call) (slot, fingerprint string, o issuing.Order, err error) {
	o = q.Order
	take := func(field string, given, to *string) {
		if given != nil {
			if *to = *given; *given == "" {
				o.Remove = append(o.Remove, field)
			}
		}
	}
	take("organization", q.Organization, &o.Organization)
	take("organizational_unit", q.Unit, &o.Unit)
	take("locality", q.Locality, &o.Locality)
	take("state", q.State, &o.State)
	take("country", q.Country, &o.Country)
	if o.Hosts = q.Hosts; q.Hosts != nil && len(q.Hosts) == 0 {
		o.Remove = append(o.Remove, "alternative_names")
	}
	if slot, fingerprint, err = c.findKey(); err == nil && o.IssuerKey != "" {
		o.IssuerSlot = cmp.Or(o.IssuerSlot, slot)
		o.IssuerKey, err = c.m.Keys.Find(o.IssuerSlot, o.IssuerKey)
	}
	return slot, fingerprint, o, err
}

func apiCertificate(c *call) (issuing.Status, error) {
	slot, fp, err := c.findKey()
	if err != nil {
		return issuing.Status{}, err
	}
	return c.m.Issuing.Status(c.Request().Context(), slot, fp)
}

func apiPreviewCertificate(c *call, q apiOrder) (issuing.Plan, error) {
	slot, fp, o, err := q.order(c)
	if err != nil {
		return issuing.Plan{}, err
	}
	return c.m.Issuing.Preview(c.Request().Context(), c.actor, slot, fp, o)
}

func apiCertify(c *call, q apiOrder) (issuing.Certified, error) {
	slot, fp, o, err := q.order(c)
	if err != nil {
		return issuing.Certified{}, err
	}
	plan, err := c.m.Issuing.Certify(c.Request().Context(), c.actor, slot, fp, o)
	if err != nil {
		return issuing.Certified{}, err
	}
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	return issuing.Certified{Status: st, Remarks: plan.Remarks}, err
}

func apiRequestCertificate(c *call, q apiOrder) (map[string]string, error) {
	slot, fp, o, err := q.order(c)
	if err != nil {
		return nil, err
	}
	der, err := c.m.Issuing.Request(c.Request().Context(), c.actor, slot, fp, o.Wanted)
	return map[string]string{"request": certs.RequestPEM(der)}, err
}

func apiPreviewSigning(c *call, s issuing.Signing) (issuing.Plan, error) {
	slot, fp, err := c.findKey()
	if err != nil {
		return issuing.Plan{}, err
	}
	return c.m.Issuing.PreviewSigning(c.Request().Context(), c.actor, slot, fp, s)
}

func apiSignRequest(c *call, s issuing.Signing) (issuing.Signed, error) {
	slot, fp, err := c.findKey()
	if err != nil {
		return issuing.Signed{}, err
	}
	return c.m.Issuing.SignRequest(c.Request().Context(), c.actor, slot, fp, s)
}
