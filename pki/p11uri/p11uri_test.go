package p11uri

import "testing"

func TestString(t *testing.T) {
	u := URI{Token: "CA 1;2", Object: "a+b=ü?", ID: "A\x00\xff", Type: "private"}
	if got, want := u.String(), "pkcs11:token=CA%201%3B2;object=a%2Bb%3D%C3%BC%3F;id=%41%00%FF;type=private"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFind(t *testing.T) {
	for text, want := range map[string]URI{
		"pkcs11:model=SoftHSM%20v2;token=CA%201;id=%0a%FF;object=a+b;type=private":          {Token: "CA 1", ID: "\n\xff", Object: "a+b"},
		`ssl_certificate_key "engine:pkcs11:pkcs11:token=web;object=tls?pin-value=secret";`: {Token: "web", Object: "tls"},
		`"pkcs11:pin-value=secret;object=100%";`:                                            {Object: "100%"},
	} {
		if got, found := Find(text); !found || got != want {
			t.Errorf("%s: %+v", text, got)
		}
	}
	if _, found := Find("pkcs11"); found {
		t.Error("a word is taken for a URI")
	}
}
