package fsm

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/access"
)

// No command makes a key less available unless a person has named that loss: in the command itself, or by the ID with which the
// command was refused. What nodes report has happened already, and is not compared.

const (
	protocolLosses = 6
	actLoss        = "loss.accept"
)

var lossIDPattern = regexp.MustCompile(`^[0-9a-f]{12}-[0-9]{1,9}$`)

// checkLossID keeps other text, which may be a pasted secret, out of the log and out of the message.
func checkLossID(id string) error {
	if id != "" && !lossIDPattern.MatchString(id) {
		return Errorf(Invalid, "that is not the ID of a loss: repeat the action without it, and copy the ID from the refusal")
	}
	return nil
}

// lossRules say which losses a command needs no ID for.
type lossRules struct {
	names   func(s *State, l loss) bool // those that its own fields name
	unasked bool                        // all, unless its request has an ID
	refused bool                        // its actor cannot accept any
	offline []string                    // nodes whose copies do not count
}

// anyLoss is for a command that no loss may stop.
var anyLoss = lossRules{names: func(*State, loss) bool { return true }}

type lossKey struct{}

// AcceptLoss returns a context in which Apply accepts the loss with an ID.
func AcceptLoss(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, lossKey{}, strings.ToLower(strings.TrimSpace(id)))
}

// AcceptedLoss returns the ID that AcceptLoss has put into ctx. It returns "" while a member is too old to read such an ID.
func AcceptedLoss(ctx context.Context, s *State) string {
	if id, _ := ctx.Value(lossKey{}).(string); id != "" && s.Protocol() >= protocolLosses {
		return id
	}
	return ""
}

// LossID returns the ID of the loss for which a command was refused, or "".
func LossID(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Loss
	}
	return ""
}

// LossWithNode previews the removal of a node. It returns the ID of the loss, and how many keys it has that the node does not hold.
func (s *State) LossWithNode(node string) (id string, indirect int) {
	after := s.scratchCopy()
	after.forgetNode(node, Meta{})
	losses := compareAvailability(s, after, nil)
	for _, l := range losses {
		if _, held := s.Keys[l.slot][node].Keys[l.key]; !held {
			indirect++
		}
	}
	digest, final := summarizeLosses(losses)
	return lossID(digest, final), indirect
}

// CheckRejoin refuses to give up the history after a time if keys are only in its escrow, unless ctx accepts that loss.
// It describes an accepted loss for the audit log.
func (s *State) CheckRejoin(ctx context.Context, actor Actor, forked time.Time) (accepted string, err error) {
	after := s.scratchCopy()
	after.Escrow.Keys = maps.Clone(s.Escrow.Keys)
	maps.DeleteFunc(after.Escrow.Keys, func(_ string, e Escrowed) bool { return e.Time.After(forked) })
	losses, err := s.checkLosses(after, new(DropEscrowed), Meta{Actor: actor, Loss: AcceptedLoss(ctx, s)})
	if len(losses) > 0 {
		_, accepted = describeLosses(losses)
	}
	return accepted, err
}

// summarizeLosses returns a digest of what is lost, and how much of it no backup or escrow restores.
func summarizeLosses(losses []loss) (digest string, final int) {
	h := sha256.New()
	locked := ""
	for _, l := range losses {
		if l.slot == locked { // or a custodian could avoid being disabled by creating keys
			continue
		}
		if l.key == "" && l.left == lockedOut {
			locked = l.slot
		}
		fmt.Fprintf(h, "%q %q %t\n", l.slot, l.key, l.key == "" && l.left == unreachable)
		if l.left < restorable {
			final++
		}
	}

	return fmt.Sprintf("%.6x", h.Sum(nil)), final
}

// lossID has two parts, so that a new backup does not end a confirmation.
func lossID(digest string, final int) string { return digest + "-" + strconv.Itoa(final) }

// run applies a command to s, which is a copy of before, and refuses a loss that nobody has named.
func (s *State) run(before *State, cmd Command, m Meta) error {
	if err := cmd.apply(s, m); err != nil {
		return err
	}
	accepted, err := before.checkLosses(s, cmd, m)
	s.recordLosses(accepted, m)
	return err
}

// foreseeLosses is checkLosses for a command that waits for approval. Its other refusals come when it is carried out.
func (s *State) foreseeLosses(cmd Command, m Meta) ([]loss, error) {
	after := s.scratchCopy()
	if cmd.apply(after, m) != nil {
		return nil, nil
	}
	return s.checkLosses(after, cmd, m)
}

// checkLosses returns the losses that a request accepts by their ID, or the refusal.
func (s *State) checkLosses(after *State, cmd Command, m Meta) ([]loss, error) {
	if m.Actor.Kind == ByNode || s.Protocol() < protocolLosses {
		return nil, nil
	}

	r := cmd.rules().loss
	if r.unasked && m.Loss == "" {
		return nil, nil
	}

	losses := slices.DeleteFunc(compareAvailability(s, after, r.offline), func(l loss) bool { return r.names != nil && r.names(s, l) })
	if len(losses) == 0 {
		return nil, nil
	}

	digest, final := summarizeLosses(losses)
	named, number, _ := strings.Cut(m.Loss, "-")
	if most, err := strconv.Atoi(number); err == nil && named == digest && final <= most && !r.refused {
		return losses, nil
	}

	refusal := refuseLosses(losses, s.hiddenFrom(m.Actor))
	if !r.refused {
		refusal.Loss = lossID(digest, final)
	}
	return nil, refusal
}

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
	switch {
	case forever:
		return refuse("loss-of-shares", len(slots), joinClipped(slots), len(keys), saved)
	case len(slots) > 0:
		return refuse("loss-of-custodians", len(slots), joinClipped(slots), len(keys), saved)
	case saved == 0:
		return refuse("loss-of-keys", len(keys), joinClipped(keys))
	}

	return refuse("loss-of-copies", len(keys), joinClipped(keys), saved)
}

// recordLosses writes an audit entry for each slot.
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

// describeLosses returns the fingerprints, and a detail for the audit log and for approvers, who may not see all slots.
func describeLosses(losses []loss) (keys []string, detail string) {
	for _, l := range losses {
		if l.key != "" {
			keys = append(keys, l.key)
		}
	}
	detail = plural(len(keys), "key") + " without a usable copy"
	if len(keys) < len(losses) {
		detail += ", too few custodians"
	}
	return keys, detail
}
