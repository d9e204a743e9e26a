package pagetest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/situation"
)

// ChangeHealth changes what a node has answered to the health check.
func ChangeHealth(v *situation.Situation, node string, change func(*acts.Seen)) {
	seen := v.Seen[node]
	change(&seen)
	v.Seen[node] = seen
}

// IdentitiesOf are identities of a situation's nodes in every state that there is. All trust each other, but
// for what gap says.
func IdentitiesOf(v *situation.Situation, text string, gap func(i, j int) (coverage.TrustEdge, bool)) node.Identities {
	states := []node.CertState{node.CertValid, node.CertExpiring, node.CertExpired, node.CertNotYet, node.CertForeign, node.CertNone}
	ids := node.Identities{
		Cluster: text,
		Owner: node.Certificate{
			Subject:     "CN=Keyferry owner,O=" + text,
			Issuer:      text,
			State:       node.CertExpiring,
			Problem:     text,
			NotBefore:   v.Now,
			NotAfter:    v.Now.Add(time.Hour),
			Fingerprint: strings.Repeat("AB:", 31) + "AB",
		},
	}
	names := v.Names()
	for i, name := range names {
		n := node.NodeIdentity{
			Node:       name,
			Serial:     text,
			Key:        "k",
			HoldsOwner: i == 0,
			Asked:      true,
			Certificate: node.Certificate{
				Subject:     text,
				Issuer:      "CN=Keyferry owner,O=" + text,
				State:       states[i%len(states)],
				Problem:     text,
				NotBefore:   v.Now,
				NotAfter:    v.Now.Add(time.Hour),
				Fingerprint: strings.Repeat("AB:", 31) + "AB",
			},
		}
		for j, other := range names {
			if i == j {
				continue
			}

			if e, there := gap(i, j); there {
				if e.Removed.IsZero() {
					continue
				}
				e.Trusting = name
				e.Trusted = other
				ids.Edges = append(ids.Edges, e)
				continue
			}

			n.Trusts = append(n.Trusts, other)
			ids.Edges = append(ids.Edges, coverage.TrustEdge{Trusting: name, Trusted: other, Since: v.Now, By: "account/" + text})
		}

		ids.Nodes = append(ids.Nodes, n)
	}

	for i := range ids.Nodes {
		for _, n := range ids.Nodes {
			if slices.Contains(n.Trusts, ids.Nodes[i].Node) {
				ids.Nodes[i].TrustedBy = append(ids.Nodes[i].TrustedBy, n.Node)
			}
		}
	}
	return ids
}

// MayAll grants every permission.
func MayAll(model.Permission, string) bool { return true }

// Certified returns a situation in which, of every five keys, three have a certificate that has expired, expires soon or is valid for
// long, one has a certificate that the node has not read, and one waits for its first.
func Certified(v *situation.Situation, text string) *situation.Situation {
	state := *v.State
	with := *v
	state.Keys = map[string]map[string]model.Inventory{}
	with.State = &state
	with.Coverage = slices.Clone(v.Coverage)
	with.Catalogs = map[string]issuing.Catalog{}
	with.Tasks = nil

	for label := range state.Slots {
		state.Keys[label] = map[string]model.Inventory{}
		for node := range state.Nodes {
			state.Keys[label][node] = model.Inventory{}
		}
		with.Catalogs[label] = issuing.Catalog{}
	}

	for i := range with.Coverage {
		digest := fmt.Sprintf("%024x%040x", i+1, 0)
		k := &with.Coverage[i]
		if state.Keys[k.Slot] == nil {
			continue
		}
		if i%5 == 4 {
			k.Certs, with.Tasks = 0, append(with.Tasks, issuing.Task{Slot: k.Slot, Fingerprint: k.Key.Fingerprint})
			continue
		}

		key := model.Held{Fingerprint: k.Key.Fingerprint, Label: k.Key.Label, Certs: model.NewCerts([]string{digest})}
		for node, inv := range state.Keys[k.Slot] {
			state.Keys[k.Slot][node] = inv.WithKey(key.Fingerprint, key)
		}

		ends := v.Now.AddDate(0, 0, []int{900, 9, -1}[i%5%3])
		if i%5 < 3 {
			name := fmt.Sprint(text, " ", i+1)
			with.Catalogs[k.Slot].Add(&issuing.Brief{
				SHA256:  digest,
				Key:     k.Key.Fingerprint,
				Subject: "CN=" + name + ",O=Example",
				Name:    name,
				Serial:  fmt.Sprintf("a1b%x", i+1),
				Due:     ends.AddDate(0, 0, -30),
				Ends:    ends,
			})
		}
	}

	return &with
}

// SafeSituation is a cluster that has taken all steps of its setup.
func SafeSituation() *situation.Situation {
	v := PlainSituation(3, 1, 1)
	for _, name := range []string{"officer", "second"} {
		v.State.Accounts[name] = model.Account{Name: name, Roles: []model.RoleGrant{{Role: model.SecurityOfficer}},
			Factors: model.Factors{TOTP: model.TOTP{Sealed: []byte{1}}}}
	}
	v.State.Backup.Drills = []model.Drill{{ID: "d", Time: v.Now.Add(-time.Hour), Proved: 1, Opens: catalog.Opens(v.State)}}
	v.State.Notices.Recipients = []model.NoticeRecipient{{Name: "ops", Delivered: v.Now.Add(-time.Hour)}}
	return v
}

// SetPresence changes the state of the keys of a slot, or of all slots, on some nodes.
func SetPresence(v *situation.Situation, slot string, p coverage.Presence, nodes ...string) {
	for _, k := range v.Coverage {
		for _, name := range nodes {
			if slot == "" || k.Slot == slot {
				k.Nodes[name] = p
			}
		}
	}
}

// TakeOffline lets some nodes be offline for five days.
func TakeOffline(v *situation.Situation, nodes ...string) {
	for _, name := range nodes {
		v.Seen[name] = acts.Seen{Last: v.Now.Add(-5 * 24 * time.Hour)}
	}
	SetPresence(v, "", coverage.Unknown, nodes...)
}

// CloseEverywhere closes a slot on all nodes.
func CloseEverywhere(v *situation.Situation, slot, by string) {
	for _, name := range v.Names() {
		CloseSeat(v, slot, name, model.Manual, by)
	}
	SetPresence(v, slot, coverage.SlotDown, v.Names()...)
}

// SomeUse is a day with an hour that is not known, one that lacks a node, and a busy last one.
func SomeUse(now time.Time, node string) []signing.HourOfUse {
	day := make([]signing.HourOfUse, signing.UsageHours)
	for i := range day {
		day[i].Start = now.Truncate(time.Hour).Add(time.Duration(i+1-len(day)) * time.Hour)
	}
	day[0].Missing = []string{node}
	day[1].Missing = []string{node}
	day[1].Usage = signing.Usage{Signatures: 1, Took: 2 * time.Second, Slowest: 2 * time.Second}
	day[23].Usage = signing.Usage{Signatures: 12_000, Others: 8000, Errors: 3, Took: time.Minute, Slowest: 40 * time.Millisecond}
	return day
}

// CloseSeat has a slot be closed on a node, as that node and the cluster know it. All its tokens get the mode, so that none is weaker.
func CloseSeat(v *situation.Situation, label, name, mode, by string) {
	for other, seat := range v.State.Slots[label].Seats {
		seat.Mode = mode
		v.State.Slots[label].Seats[other] = seat
	}

	seat := v.State.Slots[label].Seats[name]
	seat.Mode = mode
	seat.State = model.Down
	seat.ClosedBy = by
	v.State.Slots[label].Seats[name] = seat
	for i := range v.Slots {
		if name == v.Node && v.Slots[i].Label == label {
			v.Slots[i].Mode = mode
			v.Slots[i].State = model.Down
			v.Slots[i].ClosedBy = by
		}
	}
}
