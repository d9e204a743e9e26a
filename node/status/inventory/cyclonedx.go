package inventory

import (
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"net/url"
	"slices"
	"strings"
	"uuid"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/keyferry/keyferry/cluster/model"
)

// WriteCycloneDX writes the inventory as a cryptographic bill of materials in CycloneDX 1.6. Tokens are devices, on which their keys depend.
// What the standard has no field for is in properties, which have the names of the columns of the CSV.
func (inv Inventory) WriteCycloneDX(w io.Writer) error {
	b := newBill(inv)
	for _, k := range inv.Keys {
		b.addKey(k)
	}
	for _, c := range inv.Certificates {
		b.addCertificate(c)
	}
	for _, t := range inv.Tokens {
		b.add(t.component())
	}

	// The library defaults to a later version. No field that is set here is newer than 1.6, which a test checks with the schema.
	bom := cdx.BOM{JSONSchema: "http://cyclonedx.org/schema/bom-1.6.schema.json", BOMFormat: cdx.BOMFormat, SpecVersion: cdx.SpecVersion1_6,
		SerialNumber: "urn:uuid:" + uuid.New().String(), Version: 1, Metadata: inv.metadata(), Components: &b.components, Dependencies: &b.dependencies}

	// The library's encoder would hold the whole file in memory, twice.
	encoder := jsontext.NewEncoder(w, jsonv1.DefaultOptionsV1(), jsontext.WithIndent("  "), jsontext.EscapeForHTML(false))
	return json.MarshalEncode(encoder, &bom)
}

// A bill collects the components of a file.
type bill struct {
	components   []cdx.Component
	dependencies []cdx.Dependency
	added        map[string]bool // by bom-ref
	algorithms   map[algorithm]rating
}

// newBill returns an empty bill with room for an inventory, in which each certificate may bring its public key.
func newBill(inv Inventory) *bill {
	room := len(inv.Keys) + 2*len(inv.Certificates) + len(inv.Tokens)
	return &bill{
		components:   make([]cdx.Component, 0, room),
		dependencies: make([]cdx.Dependency, 0, room),
		added:        make(map[string]bool, room),
		algorithms:   map[algorithm]rating{},
	}
}

// A rating is what keys and certificates take from their algorithm.
type rating struct {
	ref    cdx.BOMReference // empty if the algorithm is not known
	safety safety
	bits   *int
}

// add adds a component unless it is there. One that needs nothing gets an empty list, because CycloneDX reads a missing one as unknown.
func (b *bill) add(c cdx.Component, needs ...cdx.BOMReference) cdx.BOMReference {
	if b.added[c.BOMRef] {
		return cdx.BOMReference(c.BOMRef)
	}

	refs := []string{}
	for _, ref := range needs {
		if ref != "" {
			refs = append(refs, string(ref))
		}
	}

	b.added[c.BOMRef] = true
	b.components = append(b.components, c)
	b.dependencies = append(b.dependencies, cdx.Dependency{Ref: c.BOMRef, Dependencies: &refs})
	return cdx.BOMReference(c.BOMRef)
}

func (b *bill) addAlgorithm(a algorithm) rating {
	if a.name == "" {
		return rating{safety: quantumUnknown}
	}
	if _, known := b.algorithms[a]; !known {
		b.algorithms[a] = rating{ref: b.add(a.component()), safety: a.safety(), bits: a.bits()}
	}
	return b.algorithms[a]
}

func (b *bill) addKey(k Key) {
	kind := b.addAlgorithm(algorithm{name: k.Algorithm, cannotSign: k.CannotSign})
	needs := []cdx.BOMReference{kind.ref}
	for _, c := range k.Copies {
		needs = append(needs, cdx.BOMReference(c.Token.ref()))
	}
	b.add(k.component(kind), needs...)
}

func (b *bill) addCertificate(c Certificate) {
	signature := b.addAlgorithm(algorithm{name: c.Algorithms.Signature})

	var key cdx.BOMReference
	switch {
	case c.Key != "":
		key = cdx.BOMReference(keyRef(c.Slot, c.Key))
	case c.Certifies != "" && c.Algorithms.Key != "":
		kind := b.addAlgorithm(algorithm{name: c.Algorithms.Key})
		key = b.add(publicKeyComponent(c.Certifies, kind), kind.ref)
	}

	weakest := min(signature.safety, algorithm{name: c.Algorithms.Key}.safety())
	b.add(c.component(signature.ref, key, weakest), signature.ref, key)
}

func (inv Inventory) metadata() *cdx.Metadata {
	var p properties
	p.add("cluster_id", inv.ClusterID)
	p.add("node", inv.Node)
	p.add("note", inv.Gaps...)
	return &cdx.Metadata{
		Timestamp:  timestamp(inv.Time),
		Lifecycles: &[]cdx.Lifecycle{{Phase: cdx.LifecyclePhaseOperations}},
		Tools:      &cdx.ToolsChoice{Components: &[]cdx.Component{{Type: cdx.ComponentTypeApplication, Name: "Keyferry", Version: inv.Version}}},
		Component:  &cdx.Component{BOMRef: "cluster", Type: cdx.ComponentTypePlatform, Name: inv.Cluster, Properties: p.list()},
	}
}

// properties collects those of one component.
type properties []cdx.Property

// add adds a property for each value that is not empty.
func (p *properties) add(name string, values ...string) {
	for _, value := range values {
		if value != "" {
			*p = append(*p, cdx.Property{Name: "keyferry:" + name, Value: value})
		}
	}
}

func (p properties) list() *[]cdx.Property {
	if len(p) == 0 {
		return nil
	}
	return (*[]cdx.Property)(&p)
}

// reference returns a bom-ref. It stays the same from one file to the next.
func reference(parts ...string) string {
	for i, part := range parts {
		parts[i] = url.PathEscape(part)
	}
	return strings.Join(parts, "/")
}

func keyRef(slot, fingerprint string) string { return reference("key", slot, fingerprint) }

func (t *Token) ref() string { return reference("hsm", t.Slot, t.Node) }

// keyStates has the states of NIST SP 800-57 that follow from ours. Nobody knows what has become of a key in another state.
var keyStates = map[KeyState]cdx.CryptoKeyState{
	Present: cdx.CryptoKeyStateActive, Destroying: cdx.CryptoKeyStateDeactivated, Destroyed: cdx.CryptoKeyStateDestroyed,
}

func (k Key) component(kind rating) cdx.Component {
	material := &cdx.RelatedCryptoMaterialProperties{Type: cdx.RelatedCryptoMaterialTypePrivateKey, ID: k.Fingerprint, State: keyStates[k.State],
		AlgorithmRef: kind.ref, Size: kind.bits, SecuredBy: k.securedBy()}
	if k.Class == model.SecretKey {
		material.Type = cdx.RelatedCryptoMaterialTypeSecretKey
	}

	var p properties
	p.add("slot", k.Slot)
	p.add("id", k.ID)
	p.add("state", string(k.State))
	p.add("purpose", k.Purpose)
	p.add("quantum_safe", kind.safety.String())
	p.add("first_seen", timestamp(k.FirstSeen))
	p.add("ended", timestamp(k.Ended))
	if len(k.Copies) > 0 {
		p.add("extractable", yesNo(slices.ContainsFunc(k.Copies, func(c Copy) bool { return c.Extractable })))
		p.add("checked", yesNo(!slices.ContainsFunc(k.Copies, func(c Copy) bool { return c.Token.Unchecked != "" })))
	}
	p.add("backup", k.backupStatus())
	p.add("backup_detail", k.backupWords())
	p.add("programs", k.Programs...)
	p.add("note", k.Notes...)

	return cdx.Component{BOMRef: keyRef(k.Slot, k.Fingerprint), Type: cdx.ComponentTypeCryptographicAsset, Name: cmp.Or(k.Label, k.ID, k.Fingerprint),
		CryptoProperties: &cdx.CryptoProperties{AssetType: cdx.CryptoAssetTypeRelatedCryptoMaterial, RelatedCryptoMaterialProperties: material},
		Properties:       p.list()}
}

// securedBy describes the weakest token that has the key. Any module can call itself hardware, so only a security level makes an HSM.
func (k Key) securedBy() *cdx.SecuredBy {
	hasLevel := func(level int) bool {
		return slices.ContainsFunc(k.Copies, func(c Copy) bool { return c.Token.Level == level })
	}

	switch {
	case hasLevel(model.LevelSoftware):
		return &cdx.SecuredBy{Mechanism: "Software"}
	case hasLevel(0), len(k.Copies) == 0:
		return nil
	}
	return &cdx.SecuredBy{Mechanism: "HSM"}
}

// publicKeyComponent describes the key in a certificate whose private key is elsewhere.
func publicKeyComponent(fingerprint string, kind rating) cdx.Component {
	material := &cdx.RelatedCryptoMaterialProperties{Type: cdx.RelatedCryptoMaterialTypePublicKey, ID: fingerprint, AlgorithmRef: kind.ref, Size: kind.bits}

	var p properties
	p.add("quantum_safe", kind.safety.String())

	return cdx.Component{BOMRef: reference("public-key", fingerprint), Type: cdx.ComponentTypeCryptographicAsset, Name: fingerprint, Properties: p.list(),
		CryptoProperties: &cdx.CryptoProperties{AssetType: cdx.CryptoAssetTypeRelatedCryptoMaterial, RelatedCryptoMaterialProperties: material}}
}

func (c Certificate) ref() string {
	switch {
	case c.Key != "":
		return reference("certificate", c.Slot, c.Key, cmp.Or(c.SHA256, c.State))
	case c.SHA256 != "" && c.SignedBy == "": // a CA forgets the digests of older certificates, and the reference must not change then
		return reference("certificate", c.Slot, c.SHA256)
	}
	return reference("certificate", c.Slot, c.SignedBy, c.Serial, timestamp(c.NotAfter))
}

func (c Certificate) component(signature, key cdx.BOMReference, weakest safety) cdx.Component {
	fields := &cdx.CertificateProperties{SubjectName: c.Subject, IssuerName: c.Issuer, NotValidBefore: timestamp(c.NotBefore),
		NotValidAfter: timestamp(c.NotAfter), SignatureAlgorithmRef: signature, SubjectPublicKeyRef: key, CertificateFormat: "X.509"}

	var p properties
	p.add("slot", c.Slot)
	p.add("certificate_state", c.State)
	p.add("certificate_serial", c.Serial)
	p.add("signed_by", c.SignedBy)
	p.add("quantum_safe", weakest.String())
	p.add("note", c.Note)

	component := cdx.Component{BOMRef: c.ref(), Type: cdx.ComponentTypeCryptographicAsset, Name: c.name(), Properties: p.list(),
		CryptoProperties: &cdx.CryptoProperties{AssetType: cdx.CryptoAssetTypeCertificate, CertificateProperties: fields}}
	if c.SHA256 != "" {
		component.Hashes = &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: c.SHA256}}
	}
	return component
}

func (t *Token) component() cdx.Component {
	var p properties
	p.add("slot", t.Slot)
	p.add("node", t.Node)
	p.add("token", t.Label)
	p.add("token_serial", t.Serial)
	p.add("firmware", t.Firmware)
	p.add("checked", yesNo(t.Unchecked == ""))
	p.add("note", t.note())

	component := cdx.Component{BOMRef: t.ref(), Type: cdx.ComponentTypeDevice, Name: t.name(), Properties: p.list()}
	if t.Manufacturer != "" {
		component.Manufacturer = &cdx.OrganizationalEntity{Name: t.Manufacturer}
	}
	return component
}
