// This file proves to a node that was away that a member's new identity key has replaced the one that it knows.
//
// Dates cannot prove that: clocks differ, and an offline owner may sign a certificate long before it is used. So before a node destroys its
// old identity key, that key signs a statement that names the new one. A lineage is a node's last statements, oldest first, in DER. The node
// shows it in its TLS certificate.

package peers

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"slices"
)

// maxStatements bounds the size of a TLS certificate, and the work of checking it.
const maxStatements = 16

// oid identifies the extension. It is a UUID below the arc that Microsoft has opened for those, because crypto/x509 cannot read a
// certificate with an extension below 2.25.
var oid = asn1.ObjectIdentifier{1, 2, 840, 113556, 1, 8000, 2554, 35136, 53226, 7697, 18244, 35902, 9128083, 14796856}

// A Position is the point in the history of a cluster at which a statement about a member is signed or checked.
type Position struct {
	Cluster string // its ID
	Node    string // the member whose key is replaced
	Era     string // changes with each restore, forced recovery and detected rollback
	Index   uint64 // of the replicated state
}

// A statement says that the state with Index has registered Key in place of the key that has signed.
type statement struct {
	Key       []byte // SubjectPublicKeyInfo
	Index     int64
	Signature []byte
}

// digest returns what is signed. It covers the cluster, the node and the era, which the reader takes from its own state.
func (s statement) digest(at Position) []byte {
	sum := sha512.Sum512(fmt.Appendf(nil, "keyferry next identity key 1\n%q %q %q %d %x", at.Cluster, at.Node, at.Era, s.Index, s.Key))
	return sum[:]
}

func (s statement) isSignedBy(key []byte, at Position) bool {
	public, err := x509.ParsePKIXPublicKey(key)
	signer, isEC := public.(*ecdsa.PublicKey)
	return err == nil && isEC && ecdsa.VerifyASN1(signer, s.digest(at), s.Signature)
}

// parse returns no statements for a lineage that is empty or malformed.
func parse(lineage []byte) []statement {
	var list []statement
	rest, err := asn1.Unmarshal(lineage, &list)
	if err != nil || len(rest) > 0 || len(list) > maxStatements {
		return nil
	}
	return list
}

// ExtendLineage returns a lineage with one more statement, in which old names the key of next. The state at that position must have registered next.
func ExtendLineage(lineage []byte, old crypto.Signer, next *x509.Certificate, at Position) ([]byte, error) {
	s := statement{Key: next.RawSubjectPublicKeyInfo, Index: int64(at.Index)}
	signature, err := old.Sign(rand.Reader, s.digest(at), crypto.SHA512)
	if err != nil {
		return nil, fmt.Errorf("signing with the old identity key: %w", err)
	}

	s.Signature = signature
	list := append(parse(lineage), s)
	return asn1.Marshal(list[max(0, len(list)-maxStatements):])
}

// LineageExtensions returns the extensions with which a TLS certificate shows a lineage. They are not critical, so older versions ignore them.
func LineageExtensions(lineage []byte) []pkix.Extension {
	if len(lineage) == 0 {
		return nil
	}
	return []pkix.Extension{{Id: oid, Value: lineage}}
}

// LineageLeads reports whether the lineage in leaf leads from the key of known to that of shown. known is what the reader's state at that position
// has registered.
//
// Only statements from after that position count. If the reader has passed a statement's index and still has the old key, the change
// belongs to a history that the cluster has lost, even if nobody has noticed the loss.
func LineageLeads(leaf, known, shown *x509.Certificate, at Position) bool {
	i := slices.IndexFunc(leaf.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(oid) })
	if i < 0 {
		return false
	}

	key := known.RawSubjectPublicKeyInfo
	for _, s := range parse(leaf.Extensions[i].Value) {
		if s.Index > int64(at.Index) && s.isSignedBy(key, at) {
			key = s.Key
		}
	}
	return bytes.Equal(key, shown.RawSubjectPublicKeyInfo)
}
