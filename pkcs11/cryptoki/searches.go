// A search that finds nothing is no error in PKCS#11, even if the cause is a missing login or right. This file explains such
// searches in "keyferry-client status".

package cryptoki

import (
	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// explainSearch records why a search has found nothing, where the cause may be a refusal.
func (c *call) explainSearch(t template, found []byte) {
	class := t.number(pkcs11.CKA_CLASS)
	client := c.slot.Welcome()
	_, byID := t.get(pkcs11.CKA_ID)
	const hint = "it sees only the keys that a crypto officer has given it, with the rights and purposes for them"
	switch label := t.label(""); {
	case len(found) > 0:
	case class == pkcs11.CKO_DATA:
		c.explain("nothing was found: clients have no data objects")
	// Only two kinds of searches are explained below: those for a private or secret key, and those for a label without a class.
	case class != pkcs11.CKO_PRIVATE_KEY && class != pkcs11.CKO_SECRET_KEY && (class != unavailable || label == ""):
	case len(c.proof) == 0:
		c.explain("no key was found: the program has not logged in with the client's PIN")
	case class == pkcs11.CKO_SECRET_KEY && (label != "" || byID) && client.May(p11client.RightAES) != client.May(p11client.RightHMAC):
		c.explain("no such secret key was found: the client has only one of the rights %q and %q, and %s", p11client.RightAES, p11client.RightHMAC, hint)
	case class == pkcs11.CKO_SECRET_KEY && (label != "" || byID) && !client.May(p11client.RightAES) && !client.May(p11client.RightHMAC):
		c.explain("no secret key was found: that needs the right %q or %q, which a crypto officer can grant", p11client.RightAES, p11client.RightHMAC)
	case label != "":
		c.explain("the client has no such key with the label %q: %s", label, hint)
	case byID: // programs try the ID of each certificate, and these count as one entry
		c.explain("the client has no such key with the ID that the program asks for: %s", hint)
	}
}
