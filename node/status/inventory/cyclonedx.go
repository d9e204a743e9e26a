package inventory

import (
	"cmp"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"uuid"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/keyferry/keyferry/cluster/model"
)

// WriteCycloneDX writes the inventory as a cryptographic bill of materials in CycloneDX 1.6. Tokens are devices, on which their keys depend.
// What the standard has no field for is in properties, which have the names of the columns of the CSV.
func (inv Inventory) WriteCycloneDX(w io.Writer) error {
	components := []cdx.Component{}
	dependencies := []cdx.Dependency{}
	algorithms := map[string]bool{}
	for _, k := range inv.Keys {
		needs := []string{}
		if k.Algorithm != "" {
			needs = append(needs, algorithmRef(k.Algorithm))
			algorithms[k.Algorithm] = true
		}
		for _, c := range k.Copies {
			needs = append(needs, c.Token.ref())
		}
		components = append(components, k.component())
		dependencies = append(dependencies, cdx.Dependency{Ref: keyRef(k.Slot, k.Fingerprint), Dependencies: &needs})
	}

	for _, c := range inv.Certificates {
		components = append(components, c.component())
	}
	for _, t := range inv.Tokens {
		components = append(components, t.component())
	}
	for _, name := range slices.Sorted(maps.Keys(algorithms)) {
		components = append(components, algorithmComponent(name))
	}

	// The library defaults to a later version. No field that is set here is newer than 1.6, which a test checks with the schema.
	bom := cdx.BOM{JSONSchema: "http://cyclonedx.org/schema/bom-1.6.schema.json", BOMFormat: cdx.BOMFormat, SpecVersion: cdx.SpecVersion1_6,
		SerialNumber: "urn:uuid:" + uuid.New().String(), Version: 1, Metadata: inv.metadata(), Components: &components, Dependencies: &dependencies}
	return cdx.NewBOMEncoder(w, cdx.BOMFileFormatJSON).SetPretty(true).SetEscapeHTML(false).Encode(&bom)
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

func algorithmRef(name string) string { return reference("algorithm", name) }

func (t *Token) ref() string { return reference("hsm", t.Slot, t.Node) }

// keyStates has the states of NIST SP 800-57 that follow from ours. Nobody knows what has become of a key in another state.
var keyStates = map[KeyState]cdx.CryptoKeyState{
	Present: cdx.CryptoKeyStateActive, Destroying: cdx.CryptoKeyStateDeactivated, Destroyed: cdx.CryptoKeyStateDestroyed,
}

func (k Key) component() cdx.Component {
	material := &cdx.RelatedCryptoMaterialProperties{Type: cdx.RelatedCryptoMaterialTypePrivateKey, ID: k.Fingerprint, State: keyStates[k.State]}
	if k.Algorithm != "" { // that of a key which is not restored is not known
		material.AlgorithmRef = cdx.BOMReference(algorithmRef(k.Algorithm))
	}
	if k.Class == model.SecretKey {
		material.Type = cdx.RelatedCryptoMaterialTypeSecretKey
	}
	if bits, err := strconv.Atoi(k.Algorithm[strings.LastIndex(k.Algorithm, " ")+1:]); err == nil {
		material.Size = &bits
	}

	var p properties
	p.add("slot", k.Slot)
	p.add("id", k.ID)
	p.add("state", string(k.State))
	p.add("purpose", k.Purpose)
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

func (c Certificate) component() cdx.Component {
	fields := &cdx.CertificateProperties{SubjectName: c.Subject, IssuerName: c.Issuer, NotValidAfter: timestamp(c.NotAfter), CertificateFormat: "X.509"}
	ref := reference("certificate", c.Slot, c.SignedBy, c.Serial, timestamp(c.NotAfter))
	switch {
	case c.Key != "":
		fields.SubjectPublicKeyRef = cdx.BOMReference(keyRef(c.Slot, c.Key))
		ref = reference("certificate", c.Slot, c.Key, cmp.Or(c.SHA256, c.State))
	case c.SHA256 != "" && c.SignedBy == "": // a CA forgets the digests of older certificates, and the reference must not change then
		ref = reference("certificate", c.Slot, c.SHA256)
	}

	var p properties
	p.add("slot", c.Slot)
	p.add("certificate_state", c.State)
	p.add("certificate_serial", c.Serial)
	p.add("signed_by", c.SignedBy)
	p.add("note", c.Note)

	component := cdx.Component{BOMRef: ref, Type: cdx.ComponentTypeCryptographicAsset, Name: c.name(), Properties: p.list(),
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

// algorithmComponent describes a type of keys, such as "EC P-384". It names no primitive, because one key can serve several.
func algorithmComponent(name string) cdx.Component {
	var fields cdx.CryptoAlgorithmProperties
	family, _, _ := strings.Cut(name, " ")
	switch last := name[strings.LastIndex(name, " ")+1:]; {
	case last == name:
	case family == "EC":
		fields.Curve = last
	default:
		fields.ParameterSetIdentifier = last
	}
	return cdx.Component{BOMRef: algorithmRef(name), Type: cdx.ComponentTypeCryptographicAsset, Name: name,
		CryptoProperties: &cdx.CryptoProperties{AssetType: cdx.CryptoAssetTypeAlgorithm, AlgorithmProperties: &fields}}
}
