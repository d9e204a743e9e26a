package issuing

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A KeyType is a type of key that users can choose.
type KeyType struct {
	Name  string `json:"name"`                      // for requests, such as "ec-p256"
	Words string `json:"words"`                     // for display, such as "EC P-256"
	Stays bool   `json:"not_extractable,omitempty"` // the device wraps no such key, so Keyferry can neither copy it nor back it up

	// Warning says why such a key will probably not leave the HSM, according to its self-test. Unless another node
	// can back the key up, it must then be created as not extractable.
	Warning string `json:"warning,omitempty"`

	spec hsm.KeySpec
}

// DefaultType is the key type that programs of the last ten years accept and every HSM creates quickly.
const DefaultType = "ec-p256"

// An Offer lists the choices for a new key on a token.
type Offer struct {
	Types    []KeyType `json:"types"`
	KeysStay bool      `json:"keys_stay"` // no key can be copied from the device, or backed up
	Preset   bool      `json:"preset"`    // the device chooses the ID of a key and what it may do
	// PIVSlots are the places for keys, if the device is a PIV card. A key there has the label of its place.
	PIVSlots []PIVSlot `json:"piv_slots,omitempty"`
}

// Offer returns what the token of a slot can create.
func (i *Issuing) Offer(ctx context.Context, slot string) (Offer, error) {
	token, err := i.slots.Token(slot)
	if err != nil {
		return Offer{}, err
	}
	profile := token.Profile()
	o := Offer{KeysStay: profile.KeysStay, Preset: profile.Creation != hsm.ByTemplate}
	if o.Types, err = typesOf(ctx, token); err == nil && profile.Creation == hsm.InPIVSlot {
		o.PIVSlots, err = offeredPIVSlots(ctx, token)
	}
	o.KeysStay = o.KeysStay && !slices.ContainsFunc(o.Types, func(t KeyType) bool { return !t.Stays }) // as on a card with a DKEK
	o.Types = i.withWarnings(slot, o.Types)
	return o, err
}

// Types returns the types of key that the token of a slot can create.
func (i *Issuing) Types(ctx context.Context, slot string) ([]KeyType, error) {
	token, err := i.slots.Token(slot)
	if err != nil {
		return nil, err
	}
	types, err := typesOf(ctx, token)
	return i.withWarnings(slot, types), err
}

func typesOf(ctx context.Context, token *hsm.Token) ([]KeyType, error) {
	specs, err := token.Creates(ctx)
	if err != nil {
		return nil, err
	}

	catalog, err := token.Catalog(ctx)
	if err != nil {
		return nil, err
	}

	types := []KeyType{}
	for _, s := range specs {
		name := strings.ToLower(strings.NewReplacer(" P-", "-p", " ", "-").Replace(s.Kind()))
		types = append(types, KeyType{Name: name, Words: s.Kind(), Stays: !s.Extractable, spec: s})
	}

	for _, s := range catalog.Secrets {
		words := strings.Replace(s.Kind(), hsm.Generic, "HMAC", 1)
		types = append(types, KeyType{Name: strings.ToLower(strings.Replace(words, " ", "-", 1)), Words: words, Stays: !s.Extractable, spec: s})
		if s.Type == hsm.AES && s.Bits == 256 && slices.ContainsFunc(catalog.Mechanisms, wrapsKeys) {
			s.Usage = hsm.UseWrap | hsm.UseUnwrap
			types = append(types, KeyType{Name: "aes-256-wrap", Words: "AES 256 wrapping", Stays: !s.Extractable, spec: s})
		}
	}

	return types, nil
}

func wrapsKeys(m hsm.MechanismInfo) bool { return slices.Contains(hsm.Wrappings, m.Number) }

// IsSecret reports whether the name of a type, such as "aes-256", is that of secret keys.
func IsSecret(typeName string) bool {
	family, _, _ := strings.Cut(strings.ToLower(typeName), "-")
	return family == "aes" || family == "hmac"
}

// OnDevice holds the options, in addition to NewKey, for a key that stays on its device.
type OnDevice struct {
	// NotExtractable creates a key that Keyferry can neither copy nor back up. It is required where the device creates no others,
	// and for a type that has failed its self-test.
	NotExtractable bool   `json:"not_extractable,omitempty"`
	PIVSlot        string `json:"piv_slot,omitempty"`       // on a YubiKey: where to create the key, such as "9a"
	ManagementKey  string `json:"management_key,omitempty"` // of a YubiKey, in hexadecimal; it is not stored
}

// kmsLabel matches the key names that Cloud KMS accepts.
var kmsLabel = regexp.MustCompile(`^[a-zA-Z0-9_-]{1,63}$`)

// netHSMLabel matches the key names that a NetHSM accepts.
var netHSMLabel = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,127}$`)

// spec validates a new key against the token's capabilities.
func (i *Issuing) spec(ctx context.Context, caller callers.Caller, token *hsm.Token, slot string, n NewKey, d OnDevice) (hsm.KeySpec, error) {
	t, err := typeNamed(ctx, token, slot, n.Type)
	if err != nil {
		return hsm.KeySpec{}, err
	}

	s := t.spec
	stays := i.whyStays(slot, t)
	profile := token.Profile()
	s.Label, s.Extractable, s.Usage = n.Label, !d.NotExtractable, cmp.Or(s.Usage, hsm.UseSign)
	switch preset := profile.Creation != hsm.ByTemplate; {
	case profile.Creation != hsm.InPIVSlot && d.PIVSlot+d.ManagementKey != "":
		return s, fieldError{"piv_slot", invalid("the device of slot %q has neither PIV slots nor a management key", slot)}
	case profile.Creation == hsm.InPIVSlot && n.Label != "":
		return s, invalid("a key on a YubiKey has the label of its PIV slot: leave the label out, and choose a PIV slot")
	case profile.Creation == hsm.InCloudKMS && n.Label != "" && !kmsLabel.MatchString(n.Label):
		return s, invalid("a label in Cloud KMS has at most 63 letters, digits, hyphens and underscores")
	case profile.Creation == hsm.InNetHSM && n.Label != "" && !netHSMLabel.MatchString(n.Label):
		return s, invalid("a label in a NetHSM has at most 128 letters, digits, hyphens, underscores and dots, and begins with a letter or digit")
	case preset && n.ID != "":
		return s, idError{invalid("the device of slot %q chooses the ID: leave it out", slot)}
	case s.Secret() && n.Kind != "" && n.Kind != model.UseOther:
		return s, fieldError{"use", invalid("%s keys cannot sign certificates or OCSP responses: choose the purpose %q", t.Words, model.UseOther)}
	case s.Secret() && s.Usage&hsm.UseWrap != 0 && n.Decrypt:
		return s, fieldError{"decrypt", invalid("a wrapping key never decrypts, because that would reveal the keys that it has wrapped: choose AES 256")}
	case s.Type == hsm.Generic && n.Decrypt:
		return s, fieldError{"decrypt", invalid("%s keys only compute MACs: to decrypt, choose AES", t.Words)}
	case !s.Secret() && n.Decrypt && !mayDecrypt(profile.Creation, s.Type):
		return s, fieldError{"decrypt", invalid("%s keys in slot %q are created for signing only", t.Words, slot)}
	case d.NotExtractable && profile.NoSeal && stays == "":
		return s, fieldError{"not_extractable", invalid("the module of slot %q does not enforce CKA_EXTRACTABLE, "+
			"so the key could leave all the same: create an extractable key, or use another HSM", slot)}
	case n.Escrow && (stays != "" || d.NotExtractable):
		return s, fieldError{"escrow", invalid("a key that is not extractable cannot be kept in escrow")}
	case !preset:
		if s.ID, err = newID(n.ID); err != nil {
			return s, err
		}
	}

	if n.Decrypt && !s.Secret() {
		s.Usage |= decryptUsage(s.Type)
	}

	if stays == "" {
		if d.NotExtractable {
			local.Show(caller, local.Consequence{Kind: local.Final, Subject: "The new key", Field: "not_extractable", Confirmed: true,
				Text: "It is non-extractable, so Keyferry can neither copy it nor back it up"})
		}
		return s, nil
	}

	err = local.Confirm(caller, local.Consequence{Kind: local.Final, Subject: "The new key", Field: "not_extractable", Confirmed: d.NotExtractable, Text: stays})
	if err != nil {
		return s, fieldError{"not_extractable", err}
	}

	s.Extractable = false
	return s, nil
}

// mayDecrypt reports whether a new key pair can be allowed to decrypt, or to agree on secrets.
func mayDecrypt(creation hsm.Creation, keyType string) bool {
	switch creation {
	case hsm.ByTemplate:
		return keyType == pubkey.RSA || keyType == pubkey.EC
	case hsm.InNetHSM:
		return keyType == pubkey.RSA
	}
	return false
}

func typeNamed(ctx context.Context, token *hsm.Token, slot, name string) (KeyType, error) {
	types, err := typesOf(ctx, token)
	if err != nil {
		return KeyType{}, err
	}
	if len(types) == 0 {
		return KeyType{}, acts.Refuse("the HSM of slot %q creates no type of key that Keyferry knows", slot)
	}
	if name == "" {
		name = DefaultType
	}
	if at := slices.IndexFunc(types, func(t KeyType) bool { return t.Name == strings.ToLower(name) }); at >= 0 {
		return types[at], nil
	}

	var names []string
	for _, t := range types {
		names = append(names, t.Name)
	}
	return KeyType{}, fieldError{"type", invalid("%q is not among the types of keys that Keyferry creates in slot %q. Choose one of %s",
		acts.Clipped(name), slot, strings.Join(names, ", "))}
}
