package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// keyTypes are those that Keyferry creates on any HSM. A node can tell which of them its token creates only once the slot exists.
var keyTypes = strings.Fields(`ec-p256 ec-p384 ec-p521 rsa-2048 rsa-3072 rsa-4096 ed25519 ml-dsa-44 ml-dsa-65 ml-dsa-87 ec-secp256k1
	ec-brainpoolp256r1 ec-brainpoolp256t1 ec-brainpoolp384r1 ec-brainpoolp384t1 ec-brainpoolp512r1 ec-brainpoolp512t1
	aes-128 aes-192 aes-256 aes-256-wrap hmac-256 hmac-384 hmac-512`)

func describeKey(k api.KeyProperties) description.Key {
	d := description.Key{Purpose: &k.Use}
	d.Type = new(issuing.TypeName(k.Key.Type))
	if k.WrapsOnly {
		*d.Type += "-wrap"
	}
	if value(k.Decrypts) {
		d.Decrypt = new(true)
	}

	// The slot may make a key non-extractable later, but only one that was created like that is accepted as staying on its device.
	if k.Stays {
		d.NonExtractable = new(true)
	}
	return d
}

// exportKeys adds the keys to the descriptions of their slots, and returns notes on those that it leaves out.
func (c Cluster) exportKeys(described map[string]description.Slot) (notes []string) {
	for name, namesakes := range c.Keys {
		slot, visible := described[name.Slot]
		k := namesakes[0]
		createdIt := func(client signing.ClientStatus) bool { return client.Own[k.Key.Fingerprint] }
		switch {
		case !visible:
		case name.Label == "":
			notes = append(notes, fmt.Sprintf("The file lacks %s of slot %s without a label.", text.Plural(len(namesakes), "key"), name.Slot))
		case len(namesakes) > 1:
			notes = append(notes, fmt.Sprintf("The file lacks the %d keys of slot %s that share the label %q.", len(namesakes), name.Slot, name.Label))
		case k.Use == model.UseEscrow:
			notes = append(notes, fmt.Sprintf("The file lacks the master escrow key %q of slot %s.", name.Label, name.Slot))
		case slices.ContainsFunc(c.Clients, createdIt): // in another cluster, the program creates its own
		default:
			if slot.Keys == nil {
				slot.Keys = map[string]description.Key{}
			}
			slot.Keys[name.Label] = describeKey(k)
			described[name.Slot] = slot
		}
	}

	slices.Sort(notes)
	return notes
}

func (k KeyName) topic() string  { return fmt.Sprintf("key/%q/%s", k.Slot, k.Label) }
func (k KeyName) object() string { return named("key", k.Label) + " in " + named("slot", k.Slot) }

// planKeys creates keys, and changes their purposes. Other keys of the slot do not matter.
func (p *planner) planKeys(slot string, keys map[string]description.Key) {
	for label, want := range inOrder(keys) {
		name := KeyName{slot, label}
		if want.Type != nil {
			want.Type = new(strings.ToLower(*want.Type))
		}

		switch namesakes := len(p.cluster.Keys[name]); namesakes {
		case 0:
			p.add(p.newKey(name, want))
		case 1:
			p.planKey(name, want)
		default:
			p.add(Step{Stage: stageKeys, Action: Change, Object: name.object(), topic: name.topic(),
				Obstacle: fmt.Sprintf("%d keys have this label. Rename all but one, or take the key out of the file.", namesakes)})
		}
	}
}

func (p *planner) newKey(name KeyName, want description.Key) Step {
	s := Step{Stage: stageKeys, Action: Create, Object: name.object(), Differences: description.Given(want),
		topic: name.topic(), needs: slotTopics(name.Slot)}

	seats := p.cluster.slot(name.Slot).Seats
	here, hasToken := seats[p.cluster.Slots.Node]
	switch why, absent := p.cluster.Absent[name]; {
	case absent: // programs would take a new key for the old one
		s.Obstacle = "A key with this label " + why + ". Restore it, create a new one yourself, or take it out of the file."
		s.Command = command{"keys", "restore", name.Slot, name.Label}.String()
	case len(seats) > 0 && !hasToken:
		s.Obstacle = p.cluster.Slots.Node + " has no token in the slot. Apply the file on a node that has one."
	case hasToken && here.State != model.Active && here.Mode != model.Generated:
		s.Obstacle = "The slot is not active on " + p.cluster.Slots.Node + "."
		s.Command = command{"slots", "activate", name.Slot}.String()
	default:
		s.Invalid = checkNewKey(name.Label, want)
		s.Call = calling(api.CreateKey, api.CreateKeyRequest{
			SlotRef: api.SlotRef{Slot: name.Slot},
			NewKey: issuing.NewKey{Label: name.Label, Type: value(want.Type), Kind: value(want.Purpose), Decrypt: value(want.Decrypt),
				Uncertified: value(want.NoCertificate)},
			OnDevice: issuing.OnDevice{NotExtractable: value(want.NonExtractable)},
		})
	}
	return s
}

func checkNewKey(label string, want description.Key) error {
	return cmp.Or(
		issuing.CheckLabel(label),
		model.CheckOneOf("type", cmp.Or(value(want.Type), issuing.DefaultType), keyTypes...),
		model.CheckOneOf("purpose", cmp.Or(value(want.Purpose), model.UseOther), model.KeyKinds()...),
	)
}

func (p *planner) planKey(name KeyName, want description.Key) {
	k := p.cluster.Keys[name][0]
	have := describeKey(k)
	if k.Decrypts == nil {
		want.Decrypt = nil
	}

	s := Step{Stage: stageKeys, Object: name.object(), topic: name.topic(), Differences: description.Compare(have.KeyMaterial, want.KeyMaterial)}
	if len(s.Differences) > 0 {
		s.Obstacle = "A key is never replaced. Correct the file, or give the new key another label."
		p.addChange(s)
		return
	}

	s.Differences = description.Compare(have, want)
	s.Call = calling(api.SetKeyPurpose, api.SetKeyPurposeRequest{KeyRef: api.KeyRef{Slot: name.Slot, Key: k.Key.Fingerprint}, Use: value(want.Purpose)})
	s.Request = requestFor(&commands.SetPurpose{Slot: name.Slot}).mentioning(k.Key.Fingerprint).judging(func(c *commands.SetPurpose) fit {
		return fitOf(description.Key{Purpose: &c.Use}, description.Key{Purpose: want.Purpose}, description.Key{Purpose: have.Purpose})
	})
	p.addChange(s)
}
