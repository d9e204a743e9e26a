package explore

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// staff are the accounts that come and go. The officers stay.
const staff = "carl"

var peopleActions = []action{
	{name: "set-role", weight: 3, takes: aNode, hows: []string{"crypto-officer", "crypto-user", "auditor"}, ops: "AddPerson ChangePerson",
		run: (*world).setRole, when: func(w *world, t target) bool { return w.people[staff].role != t.how }},
	{name: "change-account", weight: 2, takes: aNode, hows: []string{"disable", "enable", "remove"}, ops: "ChangePerson RemovePerson",
		run: (*world).changeAccount,
		when: func(w *world, t target) bool {
			p, exists := w.people[staff]
			return exists && (t.how == "remove" || p.disabled == (t.how == "enable"))
		}},
	{name: "change-password", weight: 1, takes: aNode | aNumber, ops: "ChangePassword",
		run: func(w *world, t target) error {
			return w.changePassword(t.m, "anna", w.people["anna"].password, newPassword(t.fresh))
		}},
	{name: "set-policy", weight: 2, takes: aNode, ops: "SetPolicy", run: (*world).setPolicy,
		hows: []string{"key.destroy", "key.destroy", "certificate.issue", "certificate.revoke",
			"backup.restore", "keys.restore", "account.put", "slot.set-mode", "slot.sync",
			"signing.add", "recipient.set"},
		when: func(w *world, t target) bool { return !w.policies[policy{Act: t.how}] }},
	{name: "remove-policy", weight: 2, takes: aNode | aNumber, ops: "RemovePolicy RemoveSlotPolicy", run: (*world).removePolicy,
		when: func(w *world, _ target) bool { return len(w.policies) > 0 }},
	{name: "adopt-set", weight: 1, takes: aSeat, hows: []string{"cluster", "slot"}, ops: "AdoptPolicySet AdoptSlotPolicySet", run: (*world).adoptSet,
		when: func(w *world, t target) bool { return w.offersSet(t) && !w.hasSet(t) }},
	{name: "leave-set", weight: 3, takes: aSeat, hows: []string{"cluster", "slot"}, ops: "LeavePolicySet LeaveSlotPolicySet", run: (*world).leaveSet,
		when: func(w *world, t target) bool { return w.offersSet(t) && w.hasSet(t) }},
	{name: "request-destruction", weight: 10, takes: seatOfKey, ops: "DestroyKey", run: (*world).requestDestruction,
		when: func(w *world, t target) bool {
			return w.covers("key.destroy", t.slot) && t.k.usable() && t.k.request == ""
		}},
	{name: "approve", weight: 6, takes: seatOfKey, when: isRequested, run: (*world).approveDestruction},
	{name: "withdraw-request", weight: 2, takes: seatOfKey, ops: "WithdrawApproval", when: isRequested, run: (*world).withdrawRequest},
}

func isRequested(_ *world, t target) bool { return t.k.request != "" }

func newPassword(n int) string { return fmt.Sprintf("plum river %d granite", 4711+n) }

func (w *world) setRole(t target) error {
	p, exists := w.people[staff]
	command := "add"
	if exists {
		command = "roles"
	}
	_, err := w.change(t.m, "account.put", "", "people", command, staff, "--role", t.how)
	if err == nil {
		p.role = t.how
		w.people[staff] = p
	}
	return err
}

func (w *world) changeAccount(t target) error {
	act := "account.put"
	if t.how == "remove" {
		act = "account.remove"
	}
	if _, err := w.change(t.m, act, "", "people", t.how, staff); err != nil {
		return err
	}

	p := w.people[staff]
	p.disabled = t.how == "disable"
	w.people[staff] = p
	w.endAPITokens("ended with its account")
	if t.how == "remove" {
		delete(w.people, staff)
	}
	return nil
}

func (w *world) changePassword(m *machine, name, old, next string) error {
	_, err := w.change(m, "account.password", old+"\n"+next, "people", "change-password", name)
	p := w.people[name]
	if err == nil {
		p.password = next
		w.people[name] = p
	}
	return err
}

// appoint adds an approver when the first policy needs one, because password hashes are too expensive for every history.
func (w *world) appoint(m *machine, name, role, slots string) error {
	if _, exists := w.people[name]; exists {
		return nil
	}

	w.lists = nil // they grow before the policy begins
	var added struct {
		Password string `json:"temporary_password"`
	}
	if err := w.changeInto(&added, m, "account.put", "", "people", "add", name, "--role", role+slots); err != nil {
		return err
	}

	w.people[name] = person{role: role}
	if err := w.changePassword(m, name, added.Password, newPassword(0)); err != nil {
		return fmt.Errorf("%s has no password: %v", name, err)
	}
	return nil
}

func (w *world) setPolicy(t target) error {
	if err := w.appoint(t.m, "bert", "security-officer", ""); err != nil {
		return err
	}
	return w.putPolicy(t.m, policy{Act: t.how})
}

func (w *world) putPolicy(m *machine, p policy) error {
	_, err := w.change(m, "policy.set", "", slices.Concat([]string{"policies", "set"}, p.args(), []string{"--needs", "1"})...)
	if err == nil {
		w.policies[p] = true
	}
	return err
}

func (w *world) removePolicy(t target) error {
	all := slices.SortedFunc(maps.Keys(w.policies), func(a, b policy) int { return strings.Compare(a.Act+a.Slot, b.Act+b.Slot) })
	p := all[t.fresh%len(all)]
	_, err := w.change(t.m, "policy.remove", "", append([]string{"policies", "remove"}, p.args()...)...)
	if err == nil {
		delete(w.policies, p)
		w.weaken(p.Slot, "policy "+p.Act)
	}
	return err
}

// requestDestruction leaves its request waiting, so that other steps come before the approval.
func (w *world) requestDestruction(t target) error {
	_, err := w.request(t.m, "keys", "destroy", t.slot, t.k.fingerprint[:16], "--confirm", w.listedLabel(t.k))
	if err == nil {
		return w.broken(settingsDiffer, "%s was destroyed without the approval that a policy requires", t.k)
	}
	requests, failed := w.newRequests(t.m)
	if failed != nil || len(requests) == 0 {
		return errors.Join(failed, err)
	}
	t.k.request = requests[0].ID
	return nil
}

func (w *world) approveDestruction(t target) error {
	id := t.k.request
	t.k.request = ""
	used, err := w.approve(t.m, id)
	if used {
		t.k.end = byPerson
		t.k.ordered = true
		w.changes = append(w.changes, "key.destroy")
	}
	return err
}

func (w *world) withdrawRequest(t target) error {
	id := t.k.request
	t.k.request = ""
	return w.withdrawID(t.m, id)
}
