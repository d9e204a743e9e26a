package explore

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var peopleActions = []action{
	{name: "set-role", weight: 3, takes: aNode, hows: []string{"crypto-officer", "crypto-user", "auditor"}, ops: "AddPerson ChangePerson",
		run: setRole, when: func(w *world.World, t world.Target) bool { return w.People[world.Staff].Role != t.How }},
	{name: "change-account", weight: 2, takes: aNode, hows: []string{"disable", "enable", "remove"}, ops: "ChangePerson RemovePerson",
		run: changeAccount,
		when: func(w *world.World, t world.Target) bool {
			p, exists := w.People[world.Staff]
			return exists && (t.How == "remove" || p.Disabled == (t.How == "enable"))
		}},
	{name: "change-password", weight: 1, takes: aNode | aNumber, ops: "ChangePassword",
		run: func(w *world.World, t world.Target) error {
			return changePassword(w, t.M, "anna", w.People["anna"].Password, newPassword(t.Fresh))
		}},
	{name: "set-policy", weight: 2, takes: aNode, ops: "SetPolicy", run: setPolicy,
		hows: []string{"key.destroy", "key.destroy", "certificate.issue", "certificate.revoke",
			"backup.restore", "keys.restore", "account.put", "slot.set-mode", "slot.sync",
			"signing.add", "recipient.set"},
		when: func(w *world.World, t world.Target) bool { return !w.Policies[world.Policy{Act: t.How}] }},
	{name: "remove-policy", weight: 2, takes: aNode | aNumber, ops: "RemovePolicy RemoveSlotPolicy", run: removePolicy,
		when: func(w *world.World, _ world.Target) bool { return len(w.Policies) > 0 }},
	{name: "adopt-set", weight: 1, takes: aSeat, hows: []string{"cluster", "slot"}, ops: "AdoptPolicySet AdoptSlotPolicySet", run: adoptSet,
		when: func(w *world.World, t world.Target) bool { return offersSet(w, t) && !hasSet(w, t) }},
	{name: "leave-set", weight: 3, takes: aSeat, hows: []string{"cluster", "slot"}, ops: "LeavePolicySet LeaveSlotPolicySet", run: leaveSet,
		when: func(w *world.World, t world.Target) bool { return offersSet(w, t) && hasSet(w, t) }},
	{name: "request-destruction", weight: 10, takes: seatOfKey, ops: "DestroyKey", run: requestDestruction,
		when: func(w *world.World, t world.Target) bool {
			return w.Covers("key.destroy", t.Slot) && t.K.Usable() && t.K.Request == ""
		}},
	{name: "approve", weight: 6, takes: seatOfKey, when: isRequested, run: approveDestruction},
	{name: "withdraw-request", weight: 2, takes: seatOfKey, ops: "WithdrawApproval", when: isRequested, run: withdrawRequest},
}

func isRequested(_ *world.World, t world.Target) bool { return t.K.Request != "" }

func newPassword(n int) string { return fmt.Sprintf("plum river %d granite", 4711+n) }

func setRole(w *world.World, t world.Target) error {
	p, exists := w.People[world.Staff]
	command := "add"
	if exists {
		command = "roles"
	}
	_, err := w.Change(t.M, "account.put", "", "people", command, world.Staff, "--role", t.How)
	if err == nil {
		p.Role = t.How
		w.People[world.Staff] = p
	}
	return err
}

func changeAccount(w *world.World, t world.Target) error {
	act := "account.put"
	if t.How == "remove" {
		act = "account.remove"
	}
	if _, err := w.Change(t.M, act, "", "people", t.How, world.Staff); err != nil {
		return err
	}

	p := w.People[world.Staff]
	p.Disabled = t.How == "disable"
	w.People[world.Staff] = p
	endAPITokens(w, "ended with its account")
	if t.How == "remove" {
		delete(w.People, world.Staff)
	}
	return nil
}

func changePassword(w *world.World, m *world.Machine, name, old, next string) error {
	_, err := w.Change(m, "account.password", old+"\n"+next, "people", "change-password", name)
	p := w.People[name]
	if err == nil {
		p.Password = next
		w.People[name] = p
	}
	return err
}

// appoint adds an approver when the first policy needs one, because password hashes are too expensive for every history.
func appoint(w *world.World, m *world.Machine, name, role, slots string) error {
	if _, exists := w.People[name]; exists {
		return nil
	}

	w.Lists = nil // they grow before the policy begins
	var added struct {
		Password string `json:"temporary_password"`
	}
	if err := w.ChangeInto(&added, m, "account.put", "", "people", "add", name, "--role", role+slots); err != nil {
		return err
	}

	w.People[name] = world.Person{Role: role}
	if err := changePassword(w, m, name, added.Password, newPassword(0)); err != nil {
		return fmt.Errorf("%s has no password: %v", name, err)
	}
	return nil
}

func setPolicy(w *world.World, t world.Target) error {
	if err := appoint(w, t.M, "bert", "security-officer", ""); err != nil {
		return err
	}
	return putPolicy(w, t.M, world.Policy{Act: t.How})
}

func putPolicy(w *world.World, m *world.Machine, p world.Policy) error {
	_, err := w.Change(m, "policy.set", "", slices.Concat([]string{"policies", "set"}, p.Args(), []string{"--needs", "1"})...)
	if err == nil {
		w.Policies[p] = true
	}
	return err
}

func removePolicy(w *world.World, t world.Target) error {
	all := slices.SortedFunc(maps.Keys(w.Policies), func(a, b world.Policy) int { return strings.Compare(a.Act+a.Slot, b.Act+b.Slot) })
	p := all[t.Fresh%len(all)]
	_, err := w.Change(t.M, "policy.remove", "", append([]string{"policies", "remove"}, p.Args()...)...)
	if err == nil {
		delete(w.Policies, p)
		w.Weaken(p.Slot, "policy "+p.Act)
	}
	return err
}

// requestDestruction leaves its request waiting, so that other steps come before the approval.
func requestDestruction(w *world.World, t world.Target) error {
	_, err := w.Request(t.M, "keys", "destroy", t.Slot, t.K.Fingerprint[:16], "--confirm", listedLabel(w, t.K))
	if err == nil {
		return w.Broken(world.SettingsDiffer, "%s was destroyed without the approval that a policy requires", t.K)
	}
	requests, failed := w.NewRequests(t.M)
	if failed != nil || len(requests) == 0 {
		return errors.Join(failed, err)
	}
	t.K.Request = requests[0].ID
	return nil
}

func approveDestruction(w *world.World, t world.Target) error {
	id := t.K.Request
	t.K.Request = ""
	used, err := w.Approve(t.M, id)
	if used {
		t.K.End = world.ByPerson
		t.K.Ordered = true
		w.Changes = append(w.Changes, "key.destroy")
	}
	return err
}

func withdrawRequest(w *world.World, t world.Target) error {
	id := t.K.Request
	t.K.Request = ""
	return w.WithdrawID(t.M, id)
}
