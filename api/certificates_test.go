package api

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/keyferry/keyferry/node/keys/issuing"
)

func TestCertificateOrder(t *testing.T) {
	receive := func(body []byte) issuing.CertifyRequest {
		t.Helper()
		var q CertificateOrder
		if err := json.Unmarshal(body, &q); err != nil {
			t.Fatal(err)
		}
		return q.Merged()
	}

	full := issuing.CertifyRequest{IssuerKey: "root", CertificateSpec: issuing.CertificateSpec{
		Name: "CN", Organization: "O", Unit: "OU", Locality: "L", State: "ST", Country: "DE", Hosts: []string{"example.com"},
	}}
	for _, c := range []struct{ sent, want issuing.CertifyRequest }{
		{full, full},
		{issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Hosts: []string{}}}, issuing.CertifyRequest{}}, // only Remove removes
	} {
		body, err := json.Marshal(NewCertificateOrder(exampleKey, c.sent))
		if err != nil {
			t.Fatal(err)
		}
		if got := receive(body); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s arrives as %+v, want %+v", body, got, c.want)
		}
	}

	got := receive([]byte(`{"organization": "", "country": null, "alternative_names": [], "remove": ["policies"]}`))
	if want := []string{"policies", "organization", "alternative_names"}; !reflect.DeepEqual(got.Remove, want) {
		t.Errorf("empty values remove %q, want %q", got.Remove, want)
	}
}
