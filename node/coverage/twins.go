package coverage

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

// This file encodes and compares the attributes of a key's copies. They are compared with the package at import, and from then on between the
// nodes that hold the key, since other programs can change them.

// Traits encodes the attributes for which model.Held has no field: a letter for each, and its value. The replicated state
// has them for each key on each node, so they are short, such as "u1 p4 b~ e~ k0". Usages are the bits of hsm.Usage, dates
// have eight digits, long values are replaced by a digest, and unset ones are omitted. A ~ marks an attribute that the
// module is known not to preserve.
func Traits(k hsm.Key, u hsm.Unkept) string {
	var parts []string
	add := func(letter, value string, unkept bool) {
		if unkept {
			value += "~"
		}
		if value != "" {
			parts = append(parts, letter+value)
		}
	}

	add("u", strconv.FormatUint(uint64(k.Usage), 16), u.Usages && k.Class == hsm.PrivateKey)
	if k.PublicObject {
		add("p", strconv.FormatUint(uint64(k.PublicUsage), 16), u.Usages)
	}

	add("b", strings.ReplaceAll(Day(k.Start), "-", ""), u.Dates)
	add("e", strings.ReplaceAll(Day(k.End), "-", ""), u.Dates)
	add("s", shortDigest(k.Subject), false)
	if k.Rules != 0 {
		add("r", strconv.FormatUint(uint64(k.Rules), 16), false)
	}
	if k.PublicObject {
		add("n", shortDigest(publicNames(k)), false)
	}

	var mechanisms []byte
	for _, m := range k.Mechanisms {
		mechanisms = binary.BigEndian.AppendUint32(mechanisms, m)
	}

	add("m", shortDigest(mechanisms), false)
	add(model.UnverifiedTrait, strconv.Itoa(int(k.Unverified.Code)), false)
	return strings.Join(parts, " ")
}

// Undestroyable reports whether a copy of a key has CKA_DESTROYABLE set to false.
func Undestroyable(h model.Held) bool { return hsm.Rules(traitBits(h, "r"))&hsm.NotDestroyable != 0 }

// UsagesOf returns the usages of a copy of a key.
func UsagesOf(h model.Held) hsm.Usage { return hsm.Usage(traitBits(h, "u")) }

// RevokedUsages returns the usages that clients have taken from a key in a slot. No node may serve them, whatever its token allows.
func RevokedUsages(s *state.State, slot, fingerprint string) hsm.Usage {
	return hsm.Usage(s.ChangedAttributes(slot, fingerprint).Revoke)
}

// ProtectsKeys reports whether a secret key may wrap, unwrap or derive keys on any node of a slot. No client may apply it to data then.
func ProtectsKeys(s *state.State, slot, fingerprint string) bool {
	return usages(s, slot, fingerprint, model.SecretKey, "")&hsm.ProtectsKeys != 0
}

// OnlyWraps reports whether an AES key wraps or unwraps, and has no usage on any node that would open what it has wrapped.
func OnlyWraps(s *state.State, slot, fingerprint string) bool {
	return onlyWraps(usages(s, slot, fingerprint, model.SecretKey, hsm.AES))
}

func onlyWraps(u hsm.Usage) bool { return u&hsm.ProtectsKeys != 0 && u&hsm.OpensWrapped == 0 }

// Derives reports whether an EC key may derive on any node of a slot.
func Derives(s *state.State, slot, fingerprint string) bool {
	return usages(s, slot, fingerprint, model.PrivateKey, "EC")&hsm.UseDerive != 0
}

// usages returns the usages of all copies of a key, if it has the class and its type begins with family.
func usages(s *state.State, slot, fingerprint, class, family string) (u hsm.Usage) {
	for _, inv := range s.Keys[slot] {
		if h := inv.List().Get(fingerprint); h.Class == class && strings.HasPrefix(h.Type, family) {
			u |= UsagesOf(h)
		}
	}
	return u
}

// traitBits returns the value of an attribute that Traits has encoded as bits.
func traitBits(h model.Held, letter string) uint64 {
	for trait := range strings.FieldsSeq(h.Traits) {
		if value, found := strings.CutPrefix(trait, letter); found {
			bits, _ := strconv.ParseUint(strings.TrimSuffix(value, "~"), 16, 16)
			return bits
		}
	}
	return 0
}

// publicNames returns the ID and label of the public key object, if they differ from the key's.
func publicNames(k hsm.Key) []byte {
	p := k.PublicStored
	if bytes.Equal(p.ID, k.ID) && p.Label == k.Label {
		return nil
	}
	return fmt.Appendf(nil, "%x %s", p.ID, p.Label)
}

// shortDigest returns a short digest for detecting differences, or "" for empty input.
func shortDigest(b []byte) string {
	if len(b) == 0 {
		return ""
	}
	sum := sha256.Sum256(b)
	return fmt.Sprintf("%x", sum[:3])
}

// An attribute is a property in which the copies of a key can differ.
type attribute struct {
	Name   string
	value  string // for display
	unkept bool   // the module does not preserve it, or it was not reported
}

// Attributes returns the attributes of a key on a node, the same ones in the same order for each key.
func Attributes(h model.Held) []attribute {
	traits := map[byte]string{}
	for _, part := range strings.Fields(h.Traits) {
		traits[part[0]] = part[1:]
	}

	trait := func(letter byte, name string, words func(string) string) attribute {
		value, unkept := strings.CutSuffix(traits[letter], "~")
		if value != "" {
			value = words(value)
		}
		return attribute{name, cmp.Or(value, "none"), unkept || h.Traits == ""}
	}

	usages := func(s string) string {
		bits, _ := strconv.ParseUint(s, 16, 16)
		return strings.Join(hsm.Usage(bits).Names(), ", ")
	}

	date := func(s string) string {
		t, _ := time.Parse("20060102", s)
		return Day(t)
	}

	rules := func(s string) string {
		bits, _ := strconv.ParseUint(s, 16, 8)
		return strings.Join(hsm.Rules(bits).Names(), ", ")
	}

	digest := func(s string) string { return "one with the digest " + s }
	yes := map[bool]string{true: "yes", false: "no"}
	_, object := traits['p']
	public := yes[object]
	if own := traits['n']; own != "" {
		public += ", with names of its own (digest " + own + ")"
	}

	return []attribute{
		{"label", cmp.Or(h.Label, "none"), false}, {"ID", cmp.Or(h.ID, "none"), false},
		{"extractable", yes[h.Extractable], false}, {"sensitive", yes[h.Sensitive], false},
		trait('u', "usages", usages), {"public key object", public, h.Traits == ""}, trait('p', "usages of the public key", usages),
		trait('b', "start date", date), trait('e', "end date", date), trait('s', "subject", digest), trait('m', "allowed mechanisms", digest),
		trait('r', "rules", rules),
	}
}

// Unlike is an attribute that differs between the nodes that hold a key.
type Unlike struct {
	Attribute string            `json:"attribute"`
	Values    map[string]string `json:"values"` // by node, without those whose modules do not keep it
}

// String returns one line: "start date: 2026-01-02 on node1; none on node2, node3".
func (u Unlike) String() string {
	on := map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(u.Values)) {
		on[u.Values[node]] = append(on[u.Values[node]], node)
	}
	var parts []string
	for _, value := range slices.Sorted(maps.Keys(on)) {
		parts = append(parts, value+" on "+someNodes(on[value]))
	}
	return u.Attribute + ": " + strings.Join(parts, "; ")
}

// Differences compares the copies of a key.
func Differences(copies []KeyCopy) []Unlike {
	list := []Unlike{}
	values := map[string]map[string]string{}
	for _, c := range copies {
		for _, a := range Attributes(c.Held) {
			if values[a.Name] == nil {
				values[a.Name] = map[string]string{}
			}
			if !a.unkept {
				values[a.Name][c.Node] = a.value
			}
		}
	}

	for _, a := range Attributes(model.Held{}) {
		if all := slices.Sorted(maps.Values(values[a.Name])); len(slices.Compact(all)) > 1 {
			list = append(list, Unlike{a.Name, values[a.Name]})
		}
	}
	return list
}

// Unkept returns the attributes of an imported key that differ from the package: those that the token has lost, and those
// that its module is known not to preserve.
func Unkept(promised, found model.Held) (lost, never []string) {
	if promised.Label == "" { // it has that of a certificate, and there may be several
		promised.Label = found.Label
	}

	is := Attributes(found)
	for i, a := range Attributes(promised) {
		switch {
		case a.unkept || a.value == is[i].value:
		case is[i].unkept:
			never = append(never, a.Name)
		default:
			lost = append(lost, a.Name)
		}
	}

	if found.LacksCerts(promised) {
		lost = append(lost, "certificates")
	}
	return lost, never
}

// ReadAgain is the delay before a token is read again after a difference: an object that another process is just reading
// may seem to lack something.
const ReadAgain = 50 * time.Millisecond
