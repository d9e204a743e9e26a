package approvals

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// A Progress counts the approvals of a request.
type Progress struct{ Has, Needs int }

// Progress returns how many approvals a request has and needs, summed over roles. Has and Needs are those of the largest policy,
// and would not move while an approver of another role is missing.
func (v View) Progress() (all Progress) {
	if len(v.Requires) == 0 {
		return Progress{v.Has, v.Needs}
	}

	type count struct{ needs, missing int }
	byRole := map[string]count{}
	for _, r := range v.Requires {
		c := byRole[r.Role+r.Slot] // each slot has its own officers
		byRole[r.Role+r.Slot] = count{max(c.needs, r.Needs), max(c.missing, r.Needs-r.Has)}
	}

	for _, c := range byRole {
		all.Has = all.Has + c.needs - c.missing
		all.Needs += c.needs
	}
	return all
}

// stalled returns why a waiting request cannot be approved, or "".
func (v View) stalled() string {
	switch {
	case v.Outdated:
		return "The action would now give other access than when it was requested, so this request cannot be approved or used. " +
			"The requester can withdraw it, or repeat the action, which replaces it with a new request."
	case v.Needs == 0:
		return "The action needs no approval now, or is no longer possible. The requester can withdraw this request, or try the action again."
	}
	return ""
}

// consequences returns notes on the side effects that a request would have now.
func consequences(s *state.State, a model.Approval) (notes []string) {
	switch c := commands.Requested(a).(type) {
	case *commands.PutApp:
		notes = append(notes, explain.KeepsCodes(s.Apps[c.App.Name], c.App))
	case *commands.SetDestination:
		notes = destinationNotes(s.Destinations[c.Destination.Name], c.Destination)
	case *commands.SetRecipient:
		notes = recipientNotes(s.Recipients[c.Recipient.Name], c.Recipient)
	case *commands.SetProvider:
		notes = providerNotes(s.Provider, c.Provider)
	case *commands.AdoptPolicySet:
		notes = adoptedSetNotes(s, c)
	case *commands.LeavePolicySet:
		notes = append(notes, "These actions lose their policy: "+explain.Acts(c.Acts)+".")
	case *commands.ResetPassword:
		notes = append(notes, lastApproverNote(s, c.Name))
	case *commands.RemoveApp:
		notes = append(notes, explain.KeepsCodes(s.Apps[c.Name], model.App{}))
	case *commands.BeginAct:
		if slot, there := s.Slots[a.Slot]; there { // a new slot loses nobody
			notes = append(notes, explain.TakesOver(slot, s.Inherited(a)))
		}
	case *commands.ForgetSlot:
		for _, slot := range append(slices.Collect(maps.Values(s.Removed)), s.Slots[c.Slot]) {
			if slot.Label == c.Slot && !slot.Removed.IsZero() {
				notes = append(notes, catalog.Remaining(s, slot)...)
			}
		}
		slices.Sort(notes)
	}

	notes = append(lossNotes(s, a, time.Now()), notes...)
	return slices.DeleteFunc(slices.Compact(notes), func(note string) bool { return note == "" })
}

// endingNotes name what would end with a request, in the words of its review.
func endingNotes(view *state.State, a model.Approval, now time.Time) (notes []string) {
	for _, c := range review.EndsWithRequest(view, a, now) {
		notes = append(notes, c.Subject+": "+c.Text)
	}
	return notes
}

// lastApproverNote says why the password of an account cannot be reset and what helps, or returns "" if it can.
func lastApproverNote(s *state.State, name string) string {
	if !s.LastApprover(name) {
		return ""
	}
	return fmt.Sprintf("This will be refused even if it is approved: the policies need %[1]s as an approver, "+
		"and an account with a temporary password cannot approve. "+
		"If %[1]s can still log in, for example with a passkey, add another approver, let %[1]s approve that, and then ask again. "+
		`Otherwise see "If an approver cannot log in" in docs/reference/roles-and-policies.md.`, name)
}

// privilegeNotes returns notes on powers that a request grants and that the list of key users does not show.
func privilegeNotes(a model.Approval) []string {
	act := a.Act
	if begin, _ := commands.Requested(a).(*commands.BeginAct); begin != nil && begin.Revokes.Entry.Serial != "" {
		act = "certificate.revoke"
	}
	if token, _ := commands.Requested(a).(*commands.CreateAPIToken); token != nil && token.Client != "" {
		return []string{"Anyone who has the secret of this token can request periods for this client, and close it. A person must approve each period."}
	}

	if review.ResetsByLink(commands.Requested(a)) {
		return []string{"The requester has the link, and could use it to take the account with all its rights. The account's passkeys end."}
	}

	switch act {
	case "slot.forget":
		return []string{"The removed tokens keep their keys, but are no longer listed. " +
			"If they come back, their former mode, level, purposes and accounts no longer apply, nor the key domain, roles, isolation and policies of a removed slot."}
	case "backup.carry":
		return []string{"A drill has verified keys in this file, but Keyferry cannot check the place. It then counts as a backup on the requester's word."}
	case "slot.change-code":
		return []string{"The requester chooses the new authentication code, and can tell it to anyone."}
	case "certificate.issue":
		return []string{"The key signs this one certificate."}
	case "certificate.revoke":
		return []string{"A revocation cannot be undone. The key that is named here is that of the CA, and stays usable."}
	case model.ActCRLWatch:
		return []string{"Certificates of the slot that this CRL lists count as revoked. That cannot be undone."}
	case model.ActCRLUnwatch:
		return []string{"No alert says any more when this CRL expires, or when it lists a certificate of the slot."}
	case "crl.confirm":
		return []string{"If the key has signed a later CRL, the next one lacks its revocations."}
	case model.ActImportCRL:
		return []string{"Its revocations cannot be undone. Certificates on hold become valid again if it no longer has them."}
	case "account.reset":
		return []string{"The requester knows the temporary password, and could log in with all rights of the account."}
	case "factor.certificate", "factor.passkey":
		return []string{"Anyone who has this credential can log in with all rights of the account."}
	case "api-token.create":
		return []string{"Anyone who has the secret of this token can use its roles until it expires, without logging in. It cannot approve, or manage credentials."}
	case "invite.add":
		return []string{"Root on the new node has the rights of both kinds of officer on its command line."}
	}

	return nil
}

// tokenNotes tell an approver that a program has asked, and who gets the secret that results.
func tokenNotes(a model.Approval) []string {
	if a.Asker.Token == "" || !rules.OfRequest(a).Requestable {
		return nil
	}

	notes := []string{"A program has asked for this with the API token " + a.Asker.Token + ". Approve it only if you expect it."}
	switch c := commands.Requested(a).(type) {
	case *commands.PutAccount:
		notes = append(notes, "The program gets no password. After the approval, "+a.Asker.Name+" can set a temporary one on the page of the account.")
	case *commands.AddClient:
		if c.Client.Certificate == "" && !c.Client.OnNodes {
			notes = append(notes, "The program gets no secret. After the approval, "+a.Asker.Name+" can collect it on the page of the client.")
		}
	}
	return notes
}
