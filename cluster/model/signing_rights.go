package model

import (
	"slices"
	"strings"
)

// A signing client can do only what its rights allow. This file lists the rights, and checks that those of a client fit together.

// The rights of signing clients. Clients of the HTTPS API can have the first two.
const (
	RightSign         = "sign"
	RightDecrypt      = "decrypt"
	RightDerive       = "derive"        // compute shared secrets with EC keys, by ECDH
	RightAES          = "aes"           // see AES keys, and encrypt and decrypt with them
	RightWrap         = "wrap"          // with RightAES: wrap its own session keys, and use wrapped keys
	RightHMAC         = "hmac"          // see HMAC keys, and compute MACs with them
	RightCreate       = "create"        // key pairs, and the secret keys that it has the right for
	RightSingleCopies = "create-single" // with RightCreate: also where keys are not copied automatically
	RightCertificates = "certificates"  // store and remove certificates and public key objects
	RightRename       = "rename"        // change labels, IDs, subjects and dates
	RightDelete       = "delete"        // destroy keys, or take usages from them

	RightSeal = "non-extractable" // only stored clients have it
)

// ClientRights lists the rights in display order.
func ClientRights() []string {
	return []string{RightSign, RightDecrypt, RightDerive, RightAES, RightWrap, RightHMAC,
		RightCreate, RightSingleCopies, RightCertificates, RightRename, RightDelete}
}

// Granted returns the rights of a client.
func (c Client) Granted() []string {
	if len(c.Rights) == 0 {
		return []string{RightSign}
	}
	return c.Rights
}

// May reports whether the client has a right.
func (c Client) May(right string) bool { return slices.Contains(c.Granted(), right) }

// NeedsModule reports whether only PKCS#11 clients can have a right.
func NeedsModule(right string) bool { return right != RightSign && right != RightDecrypt }

// ChangesSlot reports whether a right lets a client change its slot.
func ChangesSlot(right string) bool {
	return NeedsModule(right) && !isSecretRight(right) && !isDataKeyRight(right)
}

// isSecretRight reports whether a right is for using the secret keys of the slot.
func isSecretRight(right string) bool { return right == RightAES || right == RightHMAC }

// isDataKeyRight reports whether a right is for deriving or wrapping a client's own keys.
func isDataKeyRight(right string) bool { return right == RightDerive || right == RightWrap }

// SecretRight returns the right for secret keys of a type, such as "AES 256". It is empty if no client can use them.
func SecretRight(keyType string) string {
	switch family, _, _ := strings.Cut(keyType, " "); family {
	case "AES":
		return RightAES
	case "generic", "HMAC-SHA224", "HMAC-SHA256", "HMAC-SHA384", "HMAC-SHA512":
		return RightHMAC
	}
	return ""
}

// SeesType reports whether the client's rights cover keys of the class and type of h. Every client sees private keys.
func (c Client) SeesType(h Held) bool {
	return h.Class != SecretKey || c.May(SecretRight(h.Type))
}

func checkRights(rights []string) error {
	for i, right := range rights {
		err := CheckOneOf("right", right, ClientRights()...)
		if err != nil && right != RightSeal { // stored clients can have that one; see State.MayGrant
			return err
		}
		if slices.Contains(rights[:i], right) {
			return Errorf(Invalid, "the right %q is named twice", right)
		}
	}

	if slices.Contains(rights, RightSingleCopies) && !slices.Contains(rights, RightCreate) {
		return Errorf(Invalid, "the right %q needs the right %q", RightSingleCopies, RightCreate)
	}
	if slices.Contains(rights, RightWrap) && !slices.Contains(rights, RightAES) {
		return Errorf(Invalid, "the right %q needs the right %q", RightWrap, RightAES)
	}
	return nil
}

// AllowsNew reports whether a key for one of some purposes may be created in the slot.
func (s Slot) AllowsNew(kinds []string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool { return s.Settings.Allows(NewKeyPrefix + kind) })
}
