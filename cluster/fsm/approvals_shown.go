package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// An approval covers both an act and who gains access by it. A request stores a digest of who gains access, and is valid only while that
// digest is unchanged. Otherwise the requester could replace a harmless token by one of their own between the approval and the act.

// AccessChanges returns who would gain access if a request were carried out now.
func AccessChanges(s *state.State, a model.Approval) (changes []access.Change) {
	cmd := commands.Requested(a)
	if cmd == nil {
		return nil
	}

	// List each holder of access once, even if several changes concern it.
	type about struct {
		way                          access.Way
		name, slot, node, token, key string
	}

	seen := map[about]bool{}
	for _, c := range gains(s, cmd, s.MetaOfRequest(a)) {
		if it := (about{c.Way, c.Name, c.Slot, c.Node, c.Token, c.Key}); !c.Barred && !seen[it] {
			seen[it] = true
			changes = append(changes, c)
		}
	}
	return changes
}

// gains returns the access that approvers decide about: what a command adds, with the keys that signing clients get, and the tokens to
// which it sends keys.
func gains(s *state.State, cmd commands.Command, m model.Meta) []access.Change {
	changes := addedAccess(s, cmd, m)
	for i, c := range changes {
		if c.Key == "" && c.From == "" {
			changes[i].Grant = s.WithClientKeys(c.Grant)
		}
	}
	return append(changes, rules.ReceiverAccess(s, cmd)...)
}

// gainsDigest identifies who would gain access by a command, and to which keys. requested is the time of the request. The digest leaves out
// what other work changes without giving anybody new access: the slots in which a grant applies, the routes for copying between admitted
// tokens, which keys still wait to be sealed, and which import keys have not ended yet.
func gainsDigest(s *state.State, cmd commands.Command, m model.Meta, requested time.Time) string {
	if s.Replays(earlier.AccessByList) {
		return ""
	}

	var lines []string
	for _, c := range gains(s, cmd, m) {
		if !slices.Contains([]access.Way{access.Copy, access.Extractable, access.ImportKey}, c.Way) && !c.Eased() {
			sum := sha256.Sum256([]byte(c.Terms))
			lines = append(lines, model.EncodeTerms(slices.Concat([]string{string(c.Way), c.Name, c.Node, c.Token, c.From,
				strconv.Itoa(c.Together), hex.EncodeToString(sum[:])}, c.Members, s.ApprovedKeys(c.Grant, requested))...))
		}
	}

	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(lines), "\n")))
	return hex.EncodeToString(sum[:])
}

// RequestOutdated reports whether a waiting request would now give other access than when it was made. It can no longer be approved or used.
func RequestOutdated(s *state.State, a model.Approval) bool {
	cmd := commands.Requested(a)
	return a.State == model.ApprovalWaiting && cmd != nil && gainsChanged(s, a, cmd, s.MetaOfRequest(a))
}

// gainsChanged reports whether cmd would now give other access than the request a has recorded. A request without a digest is never outdated.
func gainsChanged(s *state.State, a model.Approval, cmd commands.Command, m model.Meta) bool {
	return a.Gains != "" && a.Gains != gainsDigest(s, cmd, m, a.Created)
}
