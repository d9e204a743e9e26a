package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// An approval covers both an act and who gains access by it. A request stores a digest of who gains access, and is valid only while that
// digest is unchanged. Otherwise the requester could replace a harmless token by one of their own between the approval and the act.

// AccessChanges returns who would gain access if a request were carried out now.
func (s *State) AccessChanges(a Approval) (changes []access.Change) {
	cmd := a.Asks()
	if cmd == nil {
		return nil
	}

	// List each holder of access once, even if several changes concern it.
	type about struct {
		way                          access.Way
		name, slot, node, token, key string
	}

	seen := map[about]bool{}
	for _, c := range s.gains(cmd, s.asking(a)) {
		if it := (about{c.Way, c.Name, c.Slot, c.Node, c.Token, c.Key}); !c.Barred && !seen[it] {
			seen[it] = true
			changes = append(changes, c)
		}
	}
	return changes
}

// gains returns the access that approvers decide about: what a command adds, with the keys that signing clients get, and the tokens to
// which it sends keys.
func (s *State) gains(cmd Command, m Meta) []access.Change {
	changes := s.addedAccess(cmd, m)
	for i, c := range changes {
		if c.Key == "" && c.From == "" {
			changes[i].Grant = s.withClientKeys(c.Grant)
		}
	}
	return append(changes, s.receiverAccess(cmd)...)
}

// receiverAccess returns the grants of the tokens to which a command sends keys of their own slot. Sending adds no access, since the
// tokens were admitted to get keys, but approvers need to see who has these tokens.
func (s *State) receiverAccess(cmd Command) (changes []access.Change) {
	r := cmd.rules()
	for _, g := range s.accessInputs().placeGrants(s.Slots[r.slot]) {
		if r.sends && g.Token != "" && slices.Contains(r.nodes, g.Node) {
			changes = append(changes, access.Change{Grant: g})
		}
	}
	return changes
}

// gainsDigest identifies who would gain access by a command, and to which keys. requested is the time of the request. The digest leaves out
// two things that other work can change, and that give nobody new access: the slots in which a grant applies, and the routes for copying
// between admitted tokens.
func (s *State) gainsDigest(cmd Command, m Meta, requested time.Time) string {
	if s.replays(accessByList) {
		return ""
	}

	var lines []string
	for _, c := range s.gains(cmd, m) {
		if c.Way != access.Copy && !c.Eased() {
			sum := sha256.Sum256([]byte(c.Terms))
			lines = append(lines, encodeTerms(slices.Concat([]string{string(c.Way), c.Name, c.Node, c.Token, c.From,
				strconv.Itoa(c.Together), hex.EncodeToString(sum[:])}, c.Members, s.approvedKeys(c.Grant, requested))...))
		}
	}

	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(lines), "\n")))
	return hex.EncodeToString(sum[:])
}

// Outdated reports whether a waiting request would now give other access than when it was made. It can no longer be approved or used.
func (s *State) Outdated(a Approval) bool {
	cmd := a.Asks()
	return a.State == ApprovalWaiting && cmd != nil && s.outdated(a, cmd, s.asking(a))
}

// outdated reports whether cmd would now give other access than the request a has recorded. A request without a digest is never outdated.
func (s *State) outdated(a Approval, cmd Command, m Meta) bool {
	return a.Gains != "" && a.Gains != s.gainsDigest(cmd, m, a.Created)
}

// ReplacedRequest returns the ID of the outdated request that the request id has replaced. That is the request for the same command which
// was withdrawn at the moment when this one was created.
func ReplacedRequest(s *State, id string) (earlier string, found bool) {
	a := s.Approvals[id]
	for _, other := range s.Approvals {
		if other.Hash == a.Hash && other.State == ApprovalWithdrawn && other.Ended.Equal(a.Created) {
			return other.ID, true
		}
	}
	return "", false
}
