package signing

import (
	"testing"

	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
)

func TestReplicas(t *testing.T) {
	d := &desk{site: newSite(t)}
	d.Handle(&d.mux)
	secretOf := func(added Added, err error) []byte {
		t.Helper()
		code, failure := p11client.ParseEnrollmentCode(added.EnrollmentCode)
		if err != nil || failure != nil {
			t.Fatal(err, failure)
		}
		return code.Secret[:]
	}

	newCode := func(name string) []byte { return secretOf(d.NewCode(t.Context(), nodetest.Console, name)) }
	create := func(c *p11clienttest.Client, secret []byte, end bool) error {
		_, err := p11client.OpCreateCredential.Call(c.Conn(t, &d.mux), c.Proof, p11client.CreateCredential{Enroll: p11client.Enroll{Secret: secret}, EndCurrent: end})
		return err
	}

	replace := func(from, to *p11clienttest.Client, secret []byte, end bool) error {
		to.Proof = from.Proof
		_, err := p11client.OpReplaceCredential.Call(from.Conn(t, &d.mux), nil,
			p11client.ReplaceCredential{Secret: secret, Certificate: to.Caller().Certificate, EndOther: end})
		return err
	}

	announce := func(c *p11clienttest.Client, a p11client.Announce) error {
		_, err := p11client.OpAnnounce.Call(c.Conn(t, &d.mux), nil, a)
		d.reportCopies(t.Context())
		return err
	}

	signs := func(c *p11clienttest.Client) error { _, err := d.Admit(c.Caller(), p11client.RightSign); return err }
	first := p11clienttest.NewClient(t)
	second := p11clienttest.NewClient(t)
	third := p11clienttest.NewClient(t)
	fresh := p11clienttest.NewClient(t)
	machine := p11clienttest.NewClient(t)

	one := d.add(t, NewClient{Name: "one"})
	answered(t, "the code of a machine", create(machine, secretOf(one, nil), true), p11client.Invalid, "is for one machine")
	_, err := d.enroll(t, machine, one.EnrollmentCode)
	answered(t, "that code still works", err, "", "")
	answered(t, "a machine as a copy", announce(machine, p11client.Announce{ID: "1"}), p11client.Invalid, "is for one machine")
	other := newCode("one")
	answered(t, "a machine replaces", replace(machine, second, other, false), p11client.Invalid, "is for one machine")

	pods := d.add(t, NewClient{Name: "pods", Replicas: true})
	_, err = d.enroll(t, first, pods.EnrollmentCode)
	answered(t, "enrolling a machine", err, p11client.Invalid, "credential create")
	for range 2 { // as after a lost reply
		answered(t, "creating", create(first, secretOf(pods, nil), false), "", "")
	}

	_, err = p11client.OpRenew.Call(first.Conn(t, &d.mux), nil, p11client.Renew{Certificate: second.Caller().Certificate})
	answered(t, "renewing", err, p11client.Invalid, "cannot renew")
	answered(t, "a used code", replace(first, second, secretOf(pods, nil), false), p11client.Invalid, "was used")
	answered(t, "another client's code", replace(first, second, other, false), p11client.Invalid, "is for the client one")
	answered(t, "a copy without an ID", announce(first, p11client.Announce{}), p11client.Invalid, "ID of the copy")
	answered(t, "a copy", announce(first, p11client.Announce{ID: "1", Name: "pod-1\n"}), "", "")
	before := d.h.State().Index
	announce(first, p11client.Announce{ID: "1", Name: "pod-1\n"})
	if d.h.State().Index != before {
		t.Error("a known copy was reported again")
	}

	code := newCode("pods")
	answered(t, "creating again", create(fresh, code, false), p11client.Invalid, "--end-current")
	for range 2 {
		answered(t, "replacing", replace(first, second, code, false), "", "")
	}
	answered(t, "the previous credential", signs(first), "", "")
	answered(t, "the new credential", signs(second), "", "")
	code = newCode("pods")
	answered(t, "replacing too early", replace(second, third, code, false), p11client.Invalid, "the copy pod-1 uses the previous credential")
	answered(t, "replacing anyway", replace(second, third, code, true), "", "")
	answered(t, "the oldest credential", signs(first), p11client.UnknownClient, "")

	answered(t, "starting again", create(fresh, newCode("pods"), true), "", "")
	answered(t, "the credential before", signs(third), p11client.UnknownClient, "")
	answered(t, "the one before that", signs(second), p11client.UnknownClient, "")
	answered(t, "the fresh one", signs(fresh), "", "")
	if err := d.Revoke(t.Context(), nodetest.Console, "pods"); err != nil {
		t.Fatal(err)
	}
	answered(t, "revoked", signs(fresh), p11client.UnknownClient, "")
}
