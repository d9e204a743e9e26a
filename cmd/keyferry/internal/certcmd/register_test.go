package certcmd

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/status/register"
)

func TestExpiryFinding(t *testing.T) {
	now := time.Now()
	list := []*register.Certificate{
		{State: register.Valid}, {State: register.Replaced}, {State: register.Revoked}, {State: register.Expired, Until: now.AddDate(0, 0, -31)},
	}
	if got := expiryFinding(list, 0, now); got != "" {
		t.Errorf("it finds that %s", got)
	}

	list = append(list, &register.Certificate{State: register.Expired, Until: now}, &register.Certificate{State: register.Expiring},
		&register.Certificate{State: register.Expiring}, &register.Certificate{State: register.Unknown})
	if got := expiryFinding(list, 0, now); got != "1 certificate has expired; 2 certificates expire soon; 1 certificate has no known expiry" {
		t.Errorf("it finds that %s", got)
	}
}

func TestChooseCertificate(t *testing.T) {
	list := []*register.Certificate{
		{Name: "mail", Serial: "a1", State: register.Replaced}, {Name: "mail", Serial: "a2", State: register.Valid},
		{Name: "webmail", Serial: "a3", State: register.Valid}, {Name: "mail", Serial: "a4", State: register.Expiring, HasLater: true},
	}
	for text, want := range map[string]string{"Mail": "a2", "0xA1": "a1", "webmail": "a3"} {
		if c, err := chooseCertificate(list, text, time.Now()); err != nil || c.Serial != want {
			t.Errorf("%s means %+v, %v", text, c, err)
		}
	}
	if c, err := chooseCertificate(list, "ail", time.Now()); err == nil {
		t.Errorf("a part of two names means %+v", c)
	}
}
