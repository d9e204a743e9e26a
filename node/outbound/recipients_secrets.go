package outbound

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster/model"
)

// withStored returns the entered secrets of a change from old to r, with the stored ones that the request leaves out.
//
// Stored secrets are kept only while the address, the user and the encryption stay the same. Otherwise anyone who may change a recipient could
// have its password sent elsewhere. The path of a URL counts too, because one host can have the webhooks of many owners.
func (q RecipientSettings) withStored(entered, stored secrets, r, old model.Recipient) (secrets, error) {
	s := entered
	keepsBearer := q.BearerSecret == nil && stored.Bearer != ""
	keepsSigning := q.SigningSecret == nil && stored.Signing != ""
	sameAddress := r.Address == old.Address && cmp.Or(s.URL, stored.URL) == stored.URL
	same := sameAddress && r.User == old.User && r.TLS == old.TLS && r.Issuers == old.Issuers

	const again = "the address, user or encryption changes, so enter the %s secret again, or remove it (on the command line, with --%s or --%[2]s=false)"
	switch {
	case !same && keepsBearer:
		return s, invalid("bearer_secret", again, "bearer", "bearer")
	case !same && keepsSigning:
		return s, invalid("signing_secret", again, "signing", "signed")
	case !same: // a missing URL or password is refused as for a new recipient
		return s, nil
	}

	s.Salt = stored.Salt
	s.URL = stored.URL
	s.Password = cmp.Or(s.Password, stored.Password)
	if keepsBearer {
		s.Bearer = stored.Bearer
	}
	if keepsSigning {
		s.Signing = stored.Signing
	}
	return s, nil
}
