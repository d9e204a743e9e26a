package issuing

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/keys/certs"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keyforms"
)

// Import continues a list that the key has signed earlier: later lists have its entries, and higher numbers.
func (c CRLs) Import(ctx context.Context, actor cluster.Actor, slot, fingerprint string, file []byte) (Review, error) {
	s := c.h.State()
	l, err := s.ActiveCRL(slot, fingerprint)
	if err != nil {
		return Review{}, err
	}
	l.Issuer = s.CAName(l)
	list, der, err := crlIn(file, l)
	if err != nil {
		return Review{}, fieldError{"file", err}
	}
	if list.ThisUpdate.After(c.h.Now().Add(backdate)) {
		return Review{}, fieldError{"file", invalid("the list is valid only from %s: import it then, or check the clock", formatMinute(list.ThisUpdate))}
	}
	cmd := &cluster.ImportCRL{Of: cluster.CRLRef{Slot: slot, Key: fingerprint}, List: signedCRL(list, der), Entries: revocationsIn(list)}
	merged, err := cmd.Merged(s, s.Index+1, c.h.Now())
	if err != nil {
		return Review{}, err
	}
	v := reviewImport(list, l, merged)
	if s.Unconfirmed(l) && bytes.Equal(l.Current.DER, der) {
		v.Warnings = append(v.Warnings, "The cluster already knew this list. If a later one was published anywhere, import that too, or its revocations are lost.")
	}
	label, _ := KeyLabel(s, slot, fingerprint)
	act := acts.Act{Actor: actor, Permission: cluster.MayManageKeys, Name: cluster.ActImportCRL, Object: "slot/" + slot, Unabridged: true,
		Key:    cluster.ActKey{Fingerprint: fingerprint, Label: label},
		Detail: detail("for key "+acts.Short(fingerprint), append(slices.Clip(v.Parts), Part{Name: "SHA-256", Values: []string{keyforms.SHA256(der)}}))}
	begin := act.Begin("")
	return v, c.h.Acts.DoAs(ctx, actor, begin, func() error {
		cmd.Act = begin.ID
		return c.report(ctx, cmd)
	})
}

// report sends a command within an act.
func (c CRLs) report(ctx context.Context, cmd cluster.Command) error {
	_, err := c.h.Cluster.Apply(context.WithoutCancel(ctx), cmd, c.h.Self())
	if errors.Is(err, cluster.Behind) {
		return nil
	}
	return err
}

// crlIn returns the latest full list in a file that the key has signed. A bundle may have those of other CAs too.
func crlIn(file []byte, l cluster.CRL) (latest *certs.CRL, der []byte, why error) {
	objects, err := identity.Objects(file)
	if errors.Is(err, identity.ErrPKCS7) {
		return nil, nil, invalid(`this is a PKCS #7 file: extract the list from it, for example with "openssl pkcs7 -print_certs"`)
	} else if err != nil {
		return nil, nil, invalid("%v", err)
	}
	for _, o := range objects {
		if strings.HasSuffix(o.Type, "PRIVATE KEY") {
			return nil, nil, invalid("the file contains a private key: use a copy with the revocation list only")
		}
		list, err := certs.ParseCRL(o.Bytes)
		if err != nil {
			continue
		}
		if err := checkCRL(list, l, len(o.Bytes)); err != nil {
			why = cmp.Or(why, err)
		} else if latest == nil || signedCRL(latest, der).Precedes(signedCRL(list, o.Bytes)) {
			latest, der = list, o.Bytes
		}
	}
	if latest == nil {
		return nil, nil, cmp.Or(why, invalid("the file has no revocation list in PEM or DER: use the file that the CA has published, often named .crl"))
	}
	return latest, der, nil
}

func checkCRL(list *certs.CRL, l cluster.CRL, size int) error {
	switch err := signedWith(list.CheckSignature(l.PublicKey)); {
	case errors.Is(err, certs.ErrBadSignature):
		return invalid("this key has not signed the list, whose issuer is %s: import it for the key of that CA", list.Issuer)
	case err != nil:
		return invalid("the list cannot be checked, because %v: have it signed again with SHA-256", err)
	case list.Issuer.Digest() != l.Issuer:
		return invalid("the list names the issuer %s, which is not the current name of this CA: put the CA's earlier certificate back first", list.Issuer)
	case list.Delta:
		return invalid("this is a delta list, which has only recent changes: have the CA program sign a full list, and import that")
	case list.Indirect:
		return invalid("the list has entries for other issuers, which Keyferry cannot continue: let the CA program sign the lists of this key")
	case list.Unknown != "": // RFC 5280, sections 5.2 and 5.3
		return invalid("the list has the critical extension %s, which Keyferry does not know: have it signed again without that", list.Unknown)
	case list.Number != nil && new(big.Int).Add(list.Number, big.NewInt(math.MaxInt32)).BitLen() >= 160: // RFC 5280, section 5.2.3
		return invalid("the number of the list is too high to be continued: have the CA program sign a list with a lower one")
	case size > cluster.MaxCRLSize:
		return invalid("the list has %d bytes, and %d are allowed: let the CA program sign the lists of this key", size, cluster.MaxCRLSize)
	}
	for _, e := range list.Entries {
		if e.Reason < 0 || e.Reason >= len(cluster.RevocationReasons) || cluster.RevocationReasons[e.Reason] == "" {
			return invalid("the entry for the serial number %.64s has the reason code %d, which a full list cannot have: correct it in the CA program",
				e.Serial.Text(16), e.Reason)
		}
	}
	return nil
}

func signedCRL(list *certs.CRL, der []byte) cluster.SignedCRL {
	signed := cluster.SignedCRL{DER: der, Issuer: list.Issuer.Digest(), ThisUpdate: list.ThisUpdate, NextUpdate: list.NextUpdate}
	if list.Number != nil {
		signed.Number = list.Number.String()
	}
	return signed
}

// revocationsIn returns the entries in order. Of two for one serial number, the earlier one counts.
func revocationsIn(list *certs.CRL) (entries []cluster.Revocation) {
	for _, e := range list.Entries {
		entries = append(entries, cluster.Revocation{Serial: e.Serial.Text(16), Reason: e.Reason, Time: e.Time, InvalidSince: e.InvalidSince})
	}
	slices.SortFunc(entries, func(a, b cluster.Revocation) int {
		return cmp.Or(cmp.Compare(a.Serial, b.Serial), a.Time.Compare(b.Time))
	})
	return slices.CompactFunc(entries, func(a, b cluster.Revocation) bool { return a.Serial == b.Serial })
}

// reviewImport describes an import. Its parts depend only on the file, so that an approval stays valid.
func reviewImport(list *certs.CRL, before, after cluster.CRL) (v Review) {
	const hold = 6
	signed := signedCRL(list, nil)
	v.add("Issuer", list.Issuer.String())
	v.add("Number", cmp.Or(signed.Number, "none"))
	v.add("Signed", formatMinute(list.ThisUpdate))
	v.add("Entries", strconv.Itoa(len(list.Entries)))
	v.Notes = []string{fmt.Sprintf("New revocations: %d.", len(after.Revocations)-len(before.Revocations))}
	if after.Current.Number != signed.Number || !after.Current.ThisUpdate.Equal(signed.ThisUpdate) {
		v.Notes = append(v.Notes, "The current list is a later one, and stays.")
	}
	if list.Scoped {
		v.Warnings = append(v.Warnings, "The list has an issuing distribution point, so it may cover only some certificates. "+
			"New lists have none, and cover all: import the other lists of this CA too.")
	}
	if slices.ContainsFunc(list.Entries, func(e certs.CRLEntry) bool { return e.Reason == hold }) {
		v.Warnings = append(v.Warnings, "The list has certificates on hold. Keyferry keeps them on hold, and cannot release them.")
	}
	return v
}
