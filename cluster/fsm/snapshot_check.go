package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A follower cannot check the commands behind a snapshot that the leader sends. This file compares the snapshot with the follower's own
// State, and finds changes to security that no audit entry explains.

// UnexplainedChanges returns the security-relevant objects that differ between two States without an audit entry in the later one.
func UnexplainedChanges(old, now *state.State) (changed []string) {
	if old.Cluster.ID == "" { // a node that has just joined
		return nil
	}

	// The new audit log must continue the old one.
	last := state.LastAuditSeq(old)
	if e, ok := now.EntryAt(last); ok && e.Hash != old.Audit[len(old.Audit)-1].Hash {
		changed = append(changed, fmt.Sprintf("audit trail/%d", last))
	}

	// told has the objects that the new audit entries name. Any such entry counts as the explanation for a change of its object.
	told := map[string]bool{}
	for _, e := range now.Audit {
		if e.Seq > last {
			told[e.Object] = true
		}
	}

	for name, n := range now.Nodes {
		if told["key/"+n.Key] { // see ReplaceIdentity
			told["node/"+name] = true
		}
	}

	// differ adds to changed the objects of one kind that differ, and that no new entry names.
	differ := func(noun string, old, now map[string]any) {
		all := maps.Clone(old)
		maps.Copy(all, now)
		for _, name := range cow.SortedKeys(all) {
			if object := noun + "/" + name; !told[object] && !reflect.DeepEqual(old[name], now[name]) {
				changed = append(changed, object)
			}
		}
	}

	differ("policy", mapFields(old.Policies, func(p model.Policy) any { return p }), mapFields(now.Policies, func(p model.Policy) any { return p }))
	differ("slot", old.OwnRules(), now.OwnRules())
	differ("slot", old.ExportsBySlot(), now.ExportsBySlot())
	ungranted := *old // the end of a slot ends the roles for it, without an entry for each account
	for _, label := range old.Labels() {
		if _, there := now.Slots[label]; !there && !now.IsGranted(label) {
			ungrant(&ungranted, label)
		}
	}

	differ("account", mapFields(ungranted.Accounts, accountAuthority), mapFields(now.Accounts, accountAuthority))
	for _, name := range cow.SortedKeys(now.Accounts) {
		if object := "account/" + name; !told[object] && !slices.Contains(changed, object) && gainsAPIToken(old.Accounts[name], now.Accounts[name]) {
			changed = append(changed, object)
		}
	}

	differ("node", mapFields(old.Nodes, func(n model.Node) any { return n.Key }), mapFields(now.Nodes, func(n model.Node) any { return n.Key }))
	if owner := "owner/" + model.CertificateHash(now.Cluster.Owner); !bytes.Equal(old.Cluster.Owner, now.Cluster.Owner) && !told[owner] {
		changed = append(changed, owner)
	}

	for _, c := range rules.CompareAccess(old, now) {
		if object := auditObjectOf(c); object != "" && !told[object] && !slices.Contains(changed, object) {
			changed = append(changed, object)
		}
	}
	return changed
}

// auditObjectOf returns the object of the audit entry that comes with a change of access. It is empty for accounts, which are compared
// as a whole, and for what also changes by a node's report.
func auditObjectOf(c access.Change) string {
	switch c.Way {
	case access.App, access.AppManual:
		return "app/" + c.Name
	case access.Client:
		return "signing-client/" + c.Name
	case access.RecoveryCode, access.BackupKey:
		return "backup/recovery-code"
	case access.Cards:
		if c.Was == nil || c.Was.Terms != c.Terms {
			return "backup/cards"
		}
	case access.Node, access.Code, access.Custodians, access.Accounts, access.Use, access.Travel, access.SpareCode, access.WrappingKey:
		return "slot/" + c.Slot
	}

	return ""
}

// accountAuthority returns the fields that decide who may log in to an account, and what it may do.
func accountAuthority(a model.Account) any {
	ways := map[string]bool{}
	for _, p := range a.Passkeys {
		ways[string(p.Key)] = true
	}
	for _, c := range a.Certificates {
		ways[c.Fingerprint] = true
	}
	return []any{a.Created, a.Hash, string(a.SigningKey), a.Disabled, fmt.Sprint(a.Roles), ways, a.Binding.Issuer, a.Binding.Subject, string(a.Binding.LinkKey)}
}

// gainsAPIToken reports whether an account has an API token that is new or wider than before. Removed tokens are not compared, because
// expired ones are removed without an audit entry.
func gainsAPIToken(old, now model.Account) bool {
	return slices.ContainsFunc(now.APITokens, func(t model.APIToken) bool {
		was, _ := old.APIToken(t.ID)
		wider := func(role string) bool {
			return rules.WidensRole(model.Account{Roles: now.RolesWith(was)}, now.RolesWith(t), role)
		}
		return was.Hash != t.Hash || was.Client != t.Client || !was.Expires.Equal(t.Expires) || slices.ContainsFunc(model.Roles(), wider)
	})
}

// mapFields returns a map with the part of each value that is to be compared.
func mapFields[T any](from map[string]T, part func(T) any) map[string]any {
	parts := make(map[string]any, len(from))
	for name, one := range from {
		parts[name] = part(one)
	}
	return parts
}
