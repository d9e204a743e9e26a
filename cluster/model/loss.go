package model

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	ActLoss = "loss.accept"

	// Acts in which a node gives up its replicated state. The Keys of such an act are the copies in escrow that go with it.
	ActRejoin = "cluster.rejoin"
	ActLeave  = "cluster.leave"
)

// An Availability says how a key, or the keys of a token, can still be reached. More is better.
type Availability int

const (
	Unreachable Availability = iota
	LockedOut                // too few custodians may activate its token; or only the shares of a wrapping key open its backup
	Stranded                 // its token has failed, but may be repaired
	Restorable               // a backup or escrow has it
	Usable                   // it is on a working token that enough people can activate
)

// A LossOfKey is a key that a command makes less available. If Key is empty, the loss is about an authentication code of the slot instead: too
// few of the custodians who share the code are left.
type LossOfKey struct {
	Slot, Key, Name string       // the slot's label, the key's fingerprint, and the key's label or ID
	Left            Availability // after the command
	Word            string       // if only a carried backup restores the key then: who has recorded it
}

// A KeyLoss is a key that has no usable copy after a command.
type KeyLoss struct {
	Slot, Name string
	Restorable bool   // from a stored backup or from escrow
	OnWordOf   string // if only a carried backup restores it: who has recorded that
}

var lossIDPattern = regexp.MustCompile(`^[0-9a-f]{12}-[0-9]{1,9}$`)

// CheckLossID refuses text that is not a loss ID. Such text may be a pasted secret, so it must reach neither the log nor the message.
func CheckLossID(id string) error {
	if id != "" && !lossIDPattern.MatchString(id) {
		return Errorf(Invalid, "that is not the ID of a loss: repeat the action without it, and copy the ID from the refusal")
	}
	return nil
}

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

// SummarizeLosses returns a digest of what is lost, and the number of losses that no backup or escrow can restore.
func SummarizeLosses(losses []LossOfKey) (digest string, final int) {
	h := sha256.New()
	locked := ""
	for _, l := range losses {
		// If a slot has too few custodians, its keys are left out. Otherwise a custodian could avoid being disabled by creating keys,
		// each of which would change the loss ID.
		if l.Slot == locked {
			continue
		}
		if l.Key == "" && l.Left == LockedOut {
			locked = l.Slot
		}
		fmt.Fprintf(h, "%q %q %t\n", l.Slot, l.Key, l.Key == "" && l.Left == Unreachable)
		if l.Left < Restorable && l.Word == "" {
			final++
		}
	}

	return fmt.Sprintf("%.6x", h.Sum(nil)), final
}

// FormatLossID joins the results of SummarizeLosses. They stay separate parts, so that an ID remains valid when a new backup lowers final.
func FormatLossID(digest string, final int) string { return digest + "-" + strconv.Itoa(final) }

// coversLoss reports whether a given ID names the same keys as a needed one, and at least as many that nothing restores.
func coversLoss(given, needed string) bool {
	digest, most, _ := strings.Cut(given, "-")
	neededDigest, final, _ := strings.Cut(needed, "-")
	accepted, err := strconv.Atoi(most)
	lost, _ := strconv.Atoi(final)
	return err == nil && digest == neededDigest && lost <= accepted
}

// NoLoss is the ID of the empty loss. A request with it says that a person has seen the consequences, and that no lost key was among them.
var NoLoss = FormatLossID(SummarizeLosses(nil))

// LossSeparator separates the IDs that JoinLosses joins.
const LossSeparator = ","

// JoinLosses returns the ID for a request that runs on several nodes in turn, from the ID of the loss on each. It is "" if none has one.
func JoinLosses(ids ...string) string {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == "" })
	slices.Sort(ids)
	return strings.Join(slices.Compact(ids), LossSeparator)
}

// AcceptsLoss reports whether a given ID accepts all that a needed one names. Both may be from JoinLosses.
func AcceptsLoss(given, needed string) bool {
	ids := strings.Split(given, LossSeparator)
	for one := range strings.SplitSeq(needed, LossSeparator) {
		if !slices.ContainsFunc(ids, func(id string) bool { return coversLoss(id, one) }) {
			return false
		}
	}
	return true
}

// WithLossID returns a refusal that keeps its code and text, and that the request can overcome with the ID of a loss.
func WithLossID(refusal error, id string) error { return &lossRefusal{refusal, id} }

type lossRefusal struct {
	error
	id string
}

func (r *lossRefusal) Unwrap() error { return r.error }

// UnsettledRemovals returns, by fingerprint, the IDs of the acts that may have removed a key from the token, and whose result the node has
// not reported. The caller may change the map.
func (i Inventory) UnsettledRemovals() map[string]string {
	acts := map[string]string{}
	maps.Copy(acts, i.RemovingAlike)
	maps.Copy(acts, i.Removing)
	return acts
}
