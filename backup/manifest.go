package backup

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Format is the version of the format that this package reads and writes.
const Format = "keyferry-backup-1"

// Limits of what is read into memory.
const (
	maxManifest  = 4 << 20
	maxSignature = 1 << 10
	maxParts     = 1000
)

// A Manifest says what a backup contains. It can be read without the recovery code.
type Manifest struct {
	Format   string    `json:"format"`
	ID       string    `json:"id"` // of this backup: 16 random bytes
	Cluster  Cluster   `json:"cluster"`
	Node     string    `json:"node"` // that created it
	Created  time.Time `json:"created"`
	Program  string    `json:"program"`  // version of Keyferry
	Protocol int       `json:"protocol"` // of the cluster's state
	Index    uint64    `json:"index"`    // of the cluster's state
	Audit    Audit     `json:"audit"`
	Domain   string    `json:"domain"`          // SHA-256 of the public key that it is sealed with
	Owner    []byte    `json:"owner"`           // owner certificate, DER
	Identity []byte    `json:"identity"`        // of the node, DER
	Vouch    []byte    `json:"vouch,omitempty"` // see Code.Vouch

	Level   string          `json:"level"`          // what opens the keys in it: LevelNone, LevelSecret or LevelCards
	Lock    json.RawMessage `json:"lock,omitempty"` // of the backup key, for levels with keys
	LeftOut []LeftOut       `json:"leftOut,omitempty"`
	Parts   []Part          `json:"parts"`
}

// Cluster identifies the cluster of a backup.
type Cluster struct {
	ID         string `json:"id"`
	Name       string `json:"name"`
	Generation string `json:"generation,omitempty"`
}

// Audit is the newest entry of the audit log in a backup.
type Audit struct {
	Seq  uint64 `json:"seq"`
	Hash string `json:"hash"`
}

// Levels name what opens the keys in a backup.
const (
	LevelNone   = "none"   // it has no keys
	LevelSecret = "secret" // the recovery code
	LevelCards  = "cards"  // the recovery code and smart cards
)

// LeftOut describes keys of a slot that are not in a backup.
type LeftOut struct {
	Slot string `json:"slot"`
	Keys int    `json:"keys"` // 0 if there may be some, and their number is not known
	Why  string `json:"why"`
}

// A Part is one file in a backup.
type Part struct {
	Name   string `json:"name"`
	Kind   string `json:"kind"`
	Slot   string `json:"slot,omitempty"`          // of KindKeys
	Keys   int    `json:"keys,omitempty"`          // how many, of KindKeys
	Guard  int    `json:"securityLevel,omitempty"` // of the token that they were on, 1 to 3; 0 if not set, or if they may come from such a token
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`

	Under string `json:"wrappingKey,omitempty"` // of KindKeys: the ID of the owner's wrapping key that they need
}

// Kinds of parts.
const (
	KindReadme = "readme" // for people, in clear
	KindState  = "state"  // the cluster's state, sealed
	KindNode   = "node"   // what only the node that created it knows, sealed
	KindKeys   = "keys"   // keys of a slot: a package that is sealed itself
)

func (p Part) sealed() bool { return p.Kind == KindState || p.Kind == KindNode }

// Part finds the only part of a kind.
func (m Manifest) Part(kind string) (Part, error) {
	i := slices.IndexFunc(m.Parts, func(p Part) bool { return p.Kind == kind })
	if i < 0 {
		return Part{}, fmt.Errorf("this backup has no part %q", kind)
	}
	return m.Parts[i], nil
}

// FileName returns the name under which the backup is stored: cluster, node and time.
func (m Manifest) FileName() string {
	return FilePrefix(m.Cluster.Name, m.Node) + m.Created.UTC().Format(fileTime) + ".tar"
}

const fileTime = "20060102T150405Z"

// ParseFileName returns what a name from FileName says: the cluster with the node, and the time. Nothing proves them.
func ParseFileName(name string) (source string, created time.Time, ok bool) {
	rest, begins := strings.CutPrefix(name, "keyferry-")
	rest, ends := strings.CutSuffix(rest, ".tar")
	last := strings.LastIndexByte(rest, '-')
	if !begins || !ends || last <= 0 {
		return "", time.Time{}, false
	}

	created, err := time.Parse(fileTime, rest[last+1:])
	if err != nil {
		return "", time.Time{}, false
	}
	return rest[:last], created, true
}

// FilePrefix begins the names of all backups of a node.
func FilePrefix(cluster, node string) string {
	plain := strings.Map(func(r rune) rune {
		if r < 0x80 && (unicode.IsLetter(r) || unicode.IsDigit(r)) {
			return unicode.ToLower(r)
		}
		return '-'
	}, cluster)
	return "keyferry-" + plain + "-" + node + "-"
}

// encode returns the canonical encoding of the manifest.
func (m Manifest) encode() ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	err := e.Encode(m)
	return b.Bytes(), err
}

// decodeManifest accepts only the canonical encoding, so that no other parser reads the manifest differently.
func decodeManifest(text []byte) (m Manifest, err error) {
	var version struct{ Format string }
	if err := json.Unmarshal(text, &version); err != nil {
		return m, fmt.Errorf("manifest.json is damaged: %.200w", err)
	}
	if version.Format != Format {
		return m, fmt.Errorf("this backup has the format %.40q, and this version of Keyferry reads %s: "+
			"restore it with the version that created it, or a later one", version.Format, Format)
	}

	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&m); err != nil {
		return m, fmt.Errorf("manifest.json is damaged: %.200w", err)
	}

	again, err := m.encode()
	if err != nil {
		return m, err
	}
	if !bytes.Equal(text, again) {
		return m, errors.New("manifest.json is not in the form in which Keyferry writes it: the backup was changed")
	}
	return m, m.validate()
}

var (
	hexID    = regexp.MustCompile(`^[0-9a-f]{32}$`)
	partName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,62}$`)
)

func (m Manifest) validate() error {
	bad := func(format string, args ...any) error {
		return fmt.Errorf("manifest.json is wrong: "+format, args...)
	}

	switch {
	case !hexID.MatchString(m.ID):
		return bad("the id %.40q", m.ID)
	case !isDigest(m.Domain):
		return bad("the digest of the public key")
	case m.Created.Location() != time.UTC || !m.Created.Equal(m.Created.Truncate(time.Second)) || m.Created.Year() < 2000 || m.Created.Year() > 2200:
		return bad("the time %s", m.Created)
	case !slices.Contains([]string{LevelNone, LevelSecret, LevelCards}, m.Level):
		return bad("the level %.40q", m.Level)
	case (m.Level == LevelNone) != (m.Lock == nil):
		return bad("a lock does not fit the level %s", m.Level)
	case len(m.Parts) < 2 || len(m.Parts) > maxParts:
		return bad("%d parts", len(m.Parts))
	}

	for _, text := range []string{m.Cluster.ID, m.Cluster.Name, m.Node, m.Program} {
		if text == "" || len(text) > 256 || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f }) {
			return bad("the name %.60q", text)
		}
	}

	names := map[string]bool{}
	single := map[string]bool{}
	for i, p := range m.Parts {
		switch {
		case (i == 0) != (p.Kind == KindReadme) || (i == 0) != (p.Name == readmeName):
			return bad("%s comes first", readmeName)
		case (i > 0 && !partName.MatchString(p.Name)) || names[p.Name]:
			return bad("the part name %.60q", p.Name)
		case !slices.Contains([]string{KindReadme, KindState, KindNode, KindKeys}, p.Kind):
			return bad("the part %s has the kind %.40q", p.Name, p.Kind)
		case p.Kind != KindKeys && (single[p.Kind] || p.Slot != "" || p.Keys != 0 || p.Guard != 0):
			return bad("the part %s", p.Name)
		case p.Guard < 0 || p.Guard > 3:
			return bad("the security level of part %s", p.Name)
		case p.Kind == KindKeys && (p.Slot == "" || p.Keys < 1 || m.Level == LevelNone):
			return bad("the keys in part %s", p.Name)
		case p.Size < 0 || !isDigest(p.SHA256):
			return bad("size or digest of part %s", p.Name)
		}

		names[p.Name] = true
		single[p.Kind] = true
	}

	return nil
}

func isDigest(s string) bool {
	b, err := hex.DecodeString(s)
	return err == nil && len(b) == 32 && s == strings.ToLower(s)
}

// sums returns the content of SHA256SUMS.
func (m Manifest) sums() []byte {
	var b bytes.Buffer
	for _, p := range m.Parts {
		fmt.Fprintf(&b, "%s  %s\n", p.SHA256, p.Name)
	}
	return b.Bytes()
}
