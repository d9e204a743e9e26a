package hsm_test

import (
	"crypto/rand"
	"crypto/x509"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// A serviceRig is an open token of a stand-in with a key, and a certificate for it that is not stored yet.
type serviceRig struct {
	hsmtest.Service
	token       *hsm.Token
	key         hsm.Key
	certificate hsm.Certificate
}

func newServiceRig(t *testing.T, device string) serviceRig {
	t.Helper()
	d := hsmtest.DeviceNamed(device)
	cfg, info, service := d.StartService(t, t.TempDir(), "payroll")
	token := hsmtest.Start(t, cfg).Token(info.Serial)
	if err := token.Login(t.Context(), []byte(d.Code), false); err != nil {
		t.Fatal(err)
	}

	key := generate(t, token, hsm.KeySpec{Type: "EC", Curve: "P-256"}, 1)
	signer, err := token.Signer(key)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, signer.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	return serviceRig{service, token, key, hsm.Certificate{ID: key.ID, Label: key.Label, DER: der}}
}

func (r serviceRig) store(t *testing.T) error {
	return r.token.StoreCertificates(t.Context(), []hsm.Certificate{r.certificate})
}

func TestThrottledCallsAreRepeated(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	r := newServiceRig(t, "cloudhsm")
	r.On(t, "throttles")
	if err := r.store(t); err != nil {
		t.Fatal(err)
	}
	if o := objects(t, r.token); len(o.Certificates) != 1 || o.Loose != 0 {
		t.Fatalf("the token has %d certificates and %d objects that were not read", len(o.Certificates), o.Loose)
	}

	changed, err := r.token.DestroyKeys(t.Context(), []hsm.Key{r.key})
	if err != nil || changed[0].Err != nil || changed[0].Left != nil {
		t.Fatalf("%+v, %v", changed, err)
	}
	if o := objects(t, r.token); len(o.Keys)+len(o.Certificates) != 0 {
		t.Errorf("the token still has %+v", o)
	}
	if r.Count(t, "throttled") == 0 {
		t.Error("no call was throttled")
	}
}

func TestRepetitionStoresNoCertificateTwice(t *testing.T) {
	t.Parallel()
	r := newServiceRig(t, "cloudhsm")
	r.On(t, "loses-answers")
	if err := r.store(t); err == nil {
		t.Error("the failure was not reported")
	}
	if offered, stored := r.Count(t, "offered"), len(objects(t, r.token).Certificates); offered != 1 || stored > 1 {
		t.Errorf("the certificate was offered %d times, and is stored %d times", offered, stored)
	}
}

func TestRepetitionEnds(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	r := newServiceRig(t, "cloudhsm")
	r.On(t, "full")
	if err := r.store(t); err == nil || !strings.Contains(err.Error(), "at most 60 certificates") {
		t.Errorf("the error does not name the limit: %v", err)
	}
	before := r.Count(t, "offered")
	if err := r.store(t); err == nil || before < 2 || r.Count(t, "offered") != before+1 {
		t.Errorf("%d attempts were followed by %d: %v", before, r.Count(t, "offered")-before, err)
	}
}

func TestOtherDevicesFailAtOnce(t *testing.T) {
	t.Parallel()
	r := newServiceRig(t, "nshield")
	r.On(t, "full")
	if err := r.store(t); err == nil || r.Count(t, "offered") != 1 {
		t.Errorf("%d attempts: %v", r.Count(t, "offered"), err)
	}
}
