package fsm

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file keeps people from losing keys by accident. A command that makes a key less available is refused, unless a person has named
// that loss. Either the command's own fields name it, or the person repeats the command with the loss ID from the refusal. A node's
// report is never refused for a loss, because what it reports has already happened.

const (
	actLoss       = "loss.accept"
	lossSeparator = "," // see JoinLosses
)

var lossIDPattern = regexp.MustCompile(`^[0-9a-f]{12}-[0-9]{1,9}$`)

// checkLossID refuses text that is not a loss ID. Such text may be a pasted secret, so it must reach neither the log nor the message.
func checkLossID(id string) error {
	if id != "" && !lossIDPattern.MatchString(id) {
		return Errorf(Invalid, "that is not the ID of a loss: repeat the action without it, and copy the ID from the refusal")
	}
	return nil
}

// lossRules say which losses a command may cause without a loss ID.
type lossRules struct {
	names     func(s *State, l loss) bool // reports whether the command's own fields name a loss
	onlyFinal bool                        // a request without a loss ID may cause losses that a backup or escrow can restore
	refused   bool                        // every loss is refused, even with its ID
	offline   []string                    // nodes whose copies do not count

	confirmed bool // the proposing node asks for the ID of the whole loss: see loss_confirm.go
}

// unnamed returns the losses that the command's own fields do not name.
func (r lossRules) unnamed(s *State, losses []loss) []loss {
	return slices.DeleteFunc(slices.Clone(losses), func(l loss) bool { return r.names != nil && r.names(s, l) })
}

// anyLoss is for a command that no loss may stop.
var anyLoss = lossRules{names: func(*State, loss) bool { return true }}

// LossID returns the ID of the loss for which a command was refused, or "".
func LossID(err error) string {
	if r, ok := errors.AsType[*lossRefusal](err); ok {
		return r.id
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Loss
	}
	return ""
}

// LossWithNode previews the removal of a node. It returns the ID of the loss, and how many of the lost items are not keys on that node.
func (s *State) LossWithNode(node string) (id string, indirect int) {
	after := s.scratchCopy()
	after.forgetNode(node, Meta{})
	losses := compareAvailability(s, after, nil)
	for _, l := range losses {
		if !s.Keys[l.slot][node].List().Has(l.key) {
			indirect++
		}
	}
	digest, final := summarizeLosses(losses)
	return lossID(digest, final), indirect
}

// summarizeLosses returns a digest of what is lost, and the number of losses that no backup or escrow can restore.
func summarizeLosses(losses []loss) (digest string, final int) {
	h := sha256.New()
	locked := ""
	for _, l := range losses {
		// If a slot has too few custodians, its keys are left out. Otherwise a custodian could avoid being disabled by creating keys,
		// each of which would change the loss ID.
		if l.slot == locked {
			continue
		}
		if l.key == "" && l.left == lockedOut {
			locked = l.slot
		}
		fmt.Fprintf(h, "%q %q %t\n", l.slot, l.key, l.key == "" && l.left == unreachable)
		if l.left < restorable && l.word == "" {
			final++
		}
	}

	return fmt.Sprintf("%.6x", h.Sum(nil)), final
}

// lossID joins the results of summarizeLosses. They stay separate parts, so that an ID remains valid when a new backup lowers final.
func lossID(digest string, final int) string { return digest + "-" + strconv.Itoa(final) }

// coversLoss reports whether a given ID names the same keys as a needed one, and at least as many that nothing restores.
func coversLoss(given, needed string) bool {
	digest, most, _ := strings.Cut(given, "-")
	neededDigest, final, _ := strings.Cut(needed, "-")
	accepted, err := strconv.Atoi(most)
	lost, _ := strconv.Atoi(final)
	return err == nil && digest == neededDigest && lost <= accepted
}

// run applies a command to s, which is a copy of before, and refuses it if it causes a loss that nobody has named.
func (s *State) run(before *State, cmd Command, m Meta) error {
	if err := cmd.apply(s, m); err != nil {
		return err
	}
	accepted, err := before.checkLosses(s, cmd, m)
	s.recordLosses(accepted, m)
	return err
}

// foreseeLosses is checkLosses for a command that waits for approval. If the command fails for another reason, foreseeLosses returns no
// error: that refusal comes when the command is carried out.
func (s *State) foreseeLosses(cmd Command, m Meta) ([]loss, error) {
	after := s.scratchCopy()
	if cmd.apply(after, m) != nil {
		return nil, nil
	}
	return s.checkLosses(after, cmd, m)
}

// checkLosses compares s with after, the result of cmd. It returns the losses that the request accepts by the ID in m.Loss, or a refusal
// if that ID is missing or does not match.
func (s *State) checkLosses(after *State, cmd Command, m Meta) ([]loss, error) {
	if s.replays(lossesUnchecked) {
		return nil, nil
	}
	if m.Actor.Kind == ByNode {
		return nil, nil
	}

	r := cmd.rules().loss
	if s.skipsLosses(r, m) {
		return nil, nil
	}

	losses := r.unnamed(s, compareAvailability(s, after, r.offline))
	if refusal := s.refuseUnless(m.Loss, losses, r, m.Actor); refusal != nil {
		return nil, refusal
	}
	return losses, nil
}

// refuseUnless returns the refusal of losses, or nil if there are none or the given ID accepts them.
func (s *State) refuseUnless(given string, losses []loss, r lossRules, actor Actor) *Error {
	digest, final := summarizeLosses(losses)
	id := lossID(digest, final)
	carried, _ := carriedLosses(losses)
	switch {
	case len(losses) == 0:
		return nil
	case r.refused:
		return refuseLosses(losses, s.hiddenFrom(actor))
	case AcceptsLoss(given, id), given == "" && r.onlyFinal && final+carried == 0:
		return nil
	}

	refusal := refuseLosses(losses, s.hiddenFrom(actor))
	refusal.Loss = id
	return refusal
}

// refuseLosses returns the refusal that describes the losses. It conceals the names of the slots in hidden, and of their keys.
func refuseLosses(losses []loss, hidden []string) *Error {
	var slots, keys []string
	saved := 0
	forever := false
	for _, l := range losses {
		if slices.Contains(hidden, l.slot) {
			l.slot = access.Concealed
			l.name = access.Concealed
		}
		if l.key == "" {
			slots = append(slots, l.slot)
			forever = forever || l.left == unreachable
			continue
		}
		keys = append(keys, l.slot+"/"+clip(l.name))
		if l.left == restorable {
			saved++
		}
	}

	slices.Sort(keys)
	carried, people := carriedLosses(losses)
	switch {
	case forever:
		return refuse("loss-of-shares", len(slots), joinClipped(slots), len(keys), saved)
	case len(slots) > 0:
		return refuse("loss-of-custodians", len(slots), joinClipped(slots), len(keys), saved)
	case carried > 0:
		return refuse("loss-to-carried", len(keys), joinClipped(keys), saved+carried, joinClipped(people))
	case saved == 0:
		return refuse("loss-of-keys", len(keys), joinClipped(keys))
	}

	return refuse("loss-of-copies", len(keys), joinClipped(keys), saved)
}

// recordLosses writes an audit entry for each slot with accepted losses.
func (s *State) recordLosses(losses []loss, m Meta) {
	bySlot := map[string][]loss{}
	for _, l := range losses {
		bySlot[l.slot] = append(bySlot[l.slot], l)
	}
	for _, slot := range sorted(bySlot) {
		keys, detail := describeLosses(bySlot[slot])
		s.record(m, Entry{Act: actLoss, Object: "slot/" + slot, Result: Done, Detail: detail, Scope: NewScope(nil, keys...)})
	}
}

// describeLosses returns the fingerprints of the lost keys, and a text for the audit log and for approvers. The text names no slot,
// because approvers may not see all slots.
func describeLosses(losses []loss) (keys []string, detail string) {
	for _, l := range losses {
		if l.key != "" {
			keys = append(keys, l.key)
		}
	}
	detail = plural(len(keys), "key") + " without a usable copy"
	if carried, people := carriedLosses(losses); carried > 0 {
		detail += " (" + strconv.Itoa(carried) + " only in a carried backup, on the word of " + joinClipped(people) + ")"
	}
	if len(keys) < len(losses) {
		detail += ", too few custodians"
	}
	return keys, detail
}
