package issuing

import (
	"strings"

	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// javaProblem says why one of the certificates that a token is to get would keep Java from opening that token, or returns "". Java reads
// all certificates of a token at once, and fails on a curve that it does not know, so the other keys are affected too.
func javaProblem(list ...*certs.Certificate) string {
	for _, c := range list {
		key, err := pubkey.Parse(c.PublicKey)
		if err == nil && strings.HasSuffix(key.Curve, "t1") {
			return "Java does not know the curve " + key.Curve + ", and cannot open a token that has a certificate on it, " +
				"so programs such as EJBCA would find none of the keys of this slot"
		}
	}
	return ""
}
