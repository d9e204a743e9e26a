package syncpkg

import (
	"cmp"
	"crypto"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Drill is the result of opening the keys of a backup inside an HSM without restoring them. It is signed by the identity
// key of that HSM's node.
type Drill struct {
	Cluster string        `json:"cluster"`
	Node    string        `json:"node"`
	Time    time.Time     `json:"time"` // UTC, whole seconds
	Backup  DrilledBackup `json:"backup"`
	Keys    []DrilledKey  `json:"keys"`
	Tokens  []DrillToken  `json:"tokens,omitempty"` // where the keys were opened; earlier versions did not say
}

// A DrillToken is a token that has opened keys of a slot in a drill.
type DrillToken struct {
	Slot   string `json:"slot"`
	HSM    string `json:"hsm"`    // manufacturer and model, as the token gives them
	Module string `json:"module"` // the name of the PKCS#11 module on the node
	Serial string `json:"serial"`
	// Unproved is set for the node's admin token, and says why it stood in for the token of the slot. The keys that it has
	// verified are intact in the backup, but their restore is not proved.
	Unproved string `json:"unproved,omitempty"`
	// Keys has the sorted fingerprints of the keys that the admin token opened, if the token of the slot opened the others.
	Keys []string `json:"keys,omitempty"`
	// WrappingKey names the owner's key under which the keys are wrapped. The token is then that of the slot, and Unproved is about
	// keys whose blob it has accepted without making a copy: their proofs are from the originals.
	WrappingKey string `json:"wrappingKey,omitempty"`
}

// TokenOf returns the token that a key was tested in, or the zero DrillToken.
func (d Drill) TokenOf(k DrilledKey) (token DrillToken) {
	for _, t := range d.Tokens {
		if t.Slot != k.Slot || k.Result == Missing {
			continue
		}
		if _, named := slices.BinarySearch(t.Keys, k.Fingerprint); named {
			return t
		}
		if len(t.Keys) == 0 {
			token = t
		}
	}
	return token
}

// OpenedOnly reports whether a key has proved itself, but not in the token that a restore would put it on.
func (d Drill) OpenedOnly(k DrilledKey) bool {
	return k.Result != Broken && d.TokenOf(k).Unproved != ""
}

func (t DrillToken) validate() error {
	errs := []error{checkName(t.Slot, MaxSlot)}
	for _, text := range []string{t.HSM, t.Module, t.Serial, t.Unproved, t.WrappingKey} {
		errs = append(errs, checkText(text, MaxReason))
	}

	for _, fingerprint := range t.Keys {
		errs = append(errs, checkHex(fingerprint, sha256.Size))
	}

	if err := cmp.Or(errs...); err != nil {
		return fmt.Errorf("a text of it %w", err)
	}
	if !slices.IsSorted(t.Keys) {
		return errors.New("its keys are not sorted")
	}
	return nil
}

// DrilledBackup identifies the backup of a drill.
type DrilledBackup struct {
	ID      string    `json:"id"`
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"` // the node that created it
	Created time.Time `json:"created"`
}

// DrillResult is the result for one key.
type DrillResult string

const (
	Proved  DrillResult = "proved"  // Proof is there, and fits the public key that the cluster had recorded
	Unknown DrillResult = "unknown" // Proof is there, and the cluster had not recorded such a key
	Broken  DrillResult = "failed"  // the backup has it, and it cannot be restored; Error says why
	Missing DrillResult = "missing" // the node had it, and the backup does not; Error says why
)

// A DrilledKey is the result for one key in a drill.
type DrilledKey struct {
	Slot        string      `json:"slot"`
	Fingerprint string      `json:"fingerprint"` // the fingerprint of the key
	ID          string      `json:"id"`          // CKA_ID, for people: it may be shortened
	Label       string      `json:"label"`       // CKA_LABEL, which may be shortened, too
	Result      DrillResult `json:"result"`
	Proof       *Proof      `json:"proof,omitempty"`
	Error       string      `json:"error,omitempty"`
}

var drillKind = statementKind{"the result of the drill", typeDrill, MaxDrill}

// SignDrill returns d as a compact JWS, with its time cut to a whole second.
func SignDrill(d Drill, signer crypto.Signer) (string, error) {
	d.Time = wholeSecond(d.Time)
	return signStatement(drillKind, &d, signer)
}

// IsDrill reports whether the start of a file, up to its first dot, claims that it is the result of a drill. It verifies nothing.
func IsDrill(start string) bool {
	protected, _, _ := strings.Cut(start, ".")
	raw, err := decodeBase64(protected)
	var header struct{ Typ string }
	return err == nil && json.Unmarshal(raw, &header) == nil && header.Typ == typeDrill
}

// VerifyDrill returns what is in jws if a trusted node signed it for itself.
func VerifyDrill(jws string, trust Trust) (Drill, error) {
	var d Drill
	if err := verifyStatement(drillKind, jws, &d, trust); err != nil {
		return Drill{}, err
	}
	return d, nil
}

func (d *Drill) validate() error {
	for _, c := range []struct {
		field string
		err   error
	}{
		{"cluster", checkName(d.Cluster, MaxCluster)},
		{"node", checkNode(d.Node)},
		{"time", checkTime(d.Time)},
		{"id of the backup", checkHex(d.Backup.ID, 16)},
		{"cluster of the backup", checkName(d.Backup.Cluster, MaxCluster)},
		{"node of the backup", checkNode(d.Backup.Node)},
		{"time of the backup", checkTime(d.Backup.Created)},
	} {
		if c.err != nil {
			return fmt.Errorf("%s %w", c.field, c.err)
		}
	}

	if len(d.Keys) > MaxDrilled {
		return fmt.Errorf("it is about %d keys; allowed are %d", len(d.Keys), MaxDrilled)
	}

	for i, t := range d.Tokens {
		if err := t.validate(); err != nil {
			return fmt.Errorf("token %d: %w", i+1, err)
		}
	}

	for i, k := range d.Keys {
		if err := k.validate(); err != nil {
			return fmt.Errorf("key %d (%.80q in slot %.40q): %w", i+1, k.Label, k.Slot, err)
		}
	}
	return nil
}

func (k DrilledKey) validate() error {
	for _, err := range []error{checkName(k.Slot, MaxSlot), checkHex(k.Fingerprint, sha256.Size),
		checkText(k.ID, MaxReason), checkText(k.Label, MaxReason), checkText(k.Error, MaxReason)} {
		if err != nil {
			return fmt.Errorf("a text of it %w", err)
		}
	}

	switch k.Result {
	case Proved, Unknown:
		if k.Proof == nil || (k.Result == Proved) != (k.Error == "") {
			return errors.New("its result does not fit its proof")
		}
		return k.Proof.validate()
	case Broken, Missing:
		if k.Proof != nil || k.Error == "" {
			return errors.New("a key that was not proved has an error and no proof")
		}
		return nil
	}

	return fmt.Errorf("%.40q is not a result", k.Result)
}
