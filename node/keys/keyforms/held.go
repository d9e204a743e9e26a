// Package keyforms converts keys between their forms on a token, in the replicated state and in packages.
package keyforms

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/keyferry/keyferry/syncpkg"
)

// Held converts the listing of a token to the records that the replicated state keeps of its keys, by fingerprint. It omits the node's
// own keys.
func Held(o hsm.Objects) map[string]model.Held {
	return new(Memo).Held(o)
}

// ByFingerprint returns some keys of a listing. Of a key that is on the token twice, it returns the object that Held describes.
func ByFingerprint(o hsm.Objects, fingerprints []string) map[string]hsm.Key {
	keys := make(map[string]hsm.Key, len(fingerprints))
	for _, fp := range fingerprints {
		keys[fp] = hsm.Key{}
	}
	for _, k := range o.Keys {
		fp := Fingerprint(k)
		// Take the first object of a key, and replace it by a later one only if it cannot be copied.
		if first, wanted := keys[fp]; wanted && !identity.IsOwn(k.ID) && (first.Class == "" || Obstacle(first) != "") {
			keys[fp] = k
		}
	}
	return keys
}

// heldOf describes one key. copied are the certificates that all nodes should have.
func heldOf(in heldInputs, copied []hsm.Certificate) model.Held {
	key := in.key
	described, algorithms := summaries(key, slices.Concat(in.beside, in.misplaced))
	return model.Held{
		Fingerprint: Fingerprint(key), Class: string(key.Class), Type: key.Kind(), ID: hex.EncodeToString(key.ID),
		Label:       hsm.Shown(cmp.Or(key.Label, key.Alias)),
		Extractable: key.Extractable, Sensitive: key.Sensitive, Obstacle: Obstacle(key),
		Certificates: len(copied), Certs: Certs(copied), Traits: coverage.Traits(key, in.unkept),
		Stored: Stored(key, copied), Use: KindOf(key, in.beside), Entry: entries.Of(key, copied).Encode(),
		Summaries: described, SignatureAlgorithms: algorithms,
		Protected: key.Class == hsm.PrivateKey && key.Sensitive && key.WrapTrusted, Born: key.Born,
	}
}

// Certs returns the digests of certificates.
func Certs(certs []hsm.Certificate) model.Certs {
	var digests []string
	for _, c := range certs {
		digests = append(digests, Digest(c.DER))
	}
	return model.NewCerts(digests)
}

// Fingerprint identifies a key on any token. A key whose public key or check value is unavailable is identified by its names, and
// has an obstacle. Two different keys never have the same fingerprint.
func Fingerprint(k hsm.Key) string {
	if len(k.Public) > 0 || len(k.Check) > 0 {
		return syncpkg.Key{Class: string(k.Class), Type: k.Type, Public: k.Public, Check: k.Check}.Fingerprint()
	}
	return Nameprint(k)
}

// Nameprint identifies a key by its names.
func Nameprint(k hsm.Key) string {
	return model.Nameprint(string(k.Class), k.NameType(), hex.EncodeToString(k.ID), k.Label, k.Twin)
}

// Obstacle returns why a key cannot be copied to other nodes, as one of the obstacles of package coverage, or "".
func Obstacle(k hsm.Key) string {
	p := Packaged(k)
	p.Wrapped = make([]byte, 40) // a placeholder for the wrapped key
	if k.Class == hsm.SecretKey && k.Bits > 0 {
		p.Wrapped = make([]byte, (min(k.Bits/8, syncpkg.MaxWrapped)+7)/8*8+8) // the size under RFC 5649
	}

	invalid := p.Validate()
	switch {
	case invalid != nil && len(k.Public)+len(k.Check) > 0: // nor can its certificates, so this comes first
		return acts.Line(coverage.ObstacleFormat + ": " + invalid.Error())
	case k.Unsupported() != "":
		return acts.Line(coverage.ObstacleFormat + ": " + k.Unsupported())
	case !k.Extractable:
		return coverage.ObstacleExtractable
	case k.WrapTrusted && !k.Protected:
		return coverage.ObstacleTrusted
	case k.Templates:
		return coverage.ObstacleTemplate
	case k.Filled:
		return coverage.ObstacleFilled
	// The two doubts that are left out mean that the public key or the check value is missing, which has its own cases below.
	case k.Unverified.Code != 0 && k.Unverified.Code != hsm.UnverifiedPublic && k.Unverified.Code != hsm.UnverifiedNames:
		return acts.Line(strings.TrimSpace(fmt.Sprintf("%s: %d %s", coverage.ObstacleUnverified, k.Unverified.Code, k.Unverified.Detail)))
	case k.AlwaysAuth:
		return coverage.ObstacleAlways
	case k.Type == pubkey.EC && pubkey.Params(k.Curve) == nil:
		return coverage.ObstacleCurve
	case k.Class == hsm.PrivateKey && len(k.Public) == 0:
		return coverage.ObstaclePublic
	case k.Class == hsm.SecretKey && len(k.Check) == 0:
		return coverage.ObstacleCheck
	case k.NoWrap:
		return coverage.ObstacleType
	}

	return ""
}

// Formerly maps the fingerprints of ML-DSA keys to those that versions before protocol 4, which knew only their names, gave them.
func Formerly(o hsm.Objects) map[string]string {
	type names struct{ id, label string }
	twins := map[names]int{}
	var identified []hsm.Key
	for _, k := range o.Keys {
		switch {
		case k.Class != hsm.PrivateKey || k.NameType() != hsm.NumberedMLDSA:
		case len(k.Public) == 0:
			twins[names{string(k.ID), k.Label}]++ // these keep the first numbers
		default:
			identified = append(identified, k)
		}
	}

	former := make(map[string]string, len(identified))
	for _, k := range identified {
		n := names{string(k.ID), k.Label}
		k.Twin = twins[n]
		twins[n]++
		former[Fingerprint(k)] = Nameprint(k)
	}
	return former
}
