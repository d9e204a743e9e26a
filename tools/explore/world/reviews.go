package world

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

// Each command that has a dry run gets one first. After the step, the explorer compares the tokens, the destination and "slots access" with
// what they were before. Each loss, seal and gain in access must have been in one of those reviews.

var (
	lossUnreviewed   = Kind{"a command takes the last working copy of a key, and its dry run does not name the key", true}
	finalUnreviewed  = Kind{"a command loses a key that is in no backup, and its dry run does not say so", true}
	tokenUnreviewed  = Kind{"a command gives up a shared token, and its dry run does not say that this is final", true}
	lossUnaccepted   = Kind{"the removal of a node loses a key without the ID of that loss", true}
	sealUnreviewed   = Kind{"a key is sealed, and no dry run has said so", true}
	SealUnsaved      = Kind{"a key is sealed without a backup on another machine", true}
	accessUnreviewed = Kind{"somebody gains access to a slot, and no dry run has said so", true}
)

// A review is the result of a dry run.
type review struct {
	Warning      string
	Slots        []string // to which somebody gains access
	Consequences []consequence

	// Sealed is in the result of "slots sync", which in 1.1.0 has no consequences.
	Sealed *int
}

type consequence struct{ Kind, Subject, Text string }

// texts returns the consequences of one kind.
func (r review) texts(kind string) (list []string) {
	for _, c := range r.Consequences {
		if c.Kind == kind {
			list = append(list, c.Subject+": "+c.Text)
		}
	}
	return list
}

// Reviews are those of one step.
type Reviews []review

func (list Reviews) say(kind string, is func(text string) bool) bool {
	return slices.ContainsFunc(list, func(r review) bool { return slices.ContainsFunc(r.texts(kind), is) })
}

var (
	furtherNames = regexp.MustCompile(`\band \d+ more\b`)
	noBackup     = regexp.MustCompile(`(?i)\bno backup|cannot be restored|without a usable copy on a token, in a backup`)
)

// lists reports whether a text names a key, or has too many names for that.
func lists(text string, k *Key) bool { return mentions(text, k) || furtherNames.MatchString(text) }

func (list Reviews) lose(k *Key) bool {
	return list.say("keys", func(text string) bool { return lists(text, k) })
}

// loseForGood reports whether a review says that nothing can bring a key back.
func (list Reviews) loseForGood(k *Key) bool {
	says := func(text string) bool { return lists(text, k) && noBackup.MatchString(text) }
	return list.say("keys", says) || list.say("final", says) || slices.ContainsFunc(list, func(r review) bool { return says(r.Warning) })
}

func (list Reviews) seal(k *Key) bool {
	return list.say("final", func(text string) bool { return strings.Contains(text, "non-extractable") && lists(text, k) })
}

// OrderSealing reports whether a review says that keys become non-extractable, now or later.
func (list Reviews) OrderSealing() bool {
	return list.say("final", func(text string) bool { return strings.Contains(text, "non-extractable") }) ||
		slices.ContainsFunc(list, func(r review) bool { return r.Consequences == nil && r.Sealed != nil })
}

// give reports whether a review names the holder of a grant among those who gain access to a slot.
func (list Reviews) give(slot string, g slotGrant) bool {
	return slices.ContainsFunc(list, func(r review) bool {
		return slices.Contains(r.Slots, slot) &&
			slices.ContainsFunc(r.texts("access"), func(text string) bool { return strings.Contains(text, g.holder) })
	})
}

// A ReviewLog has what the dry runs of a history have said, and what it is compared with. It is no part of the record, because a rollback
// does not take back what people have read.
type ReviewLog struct {
	before    *facts  // after the last step
	Recent    Reviews // since then
	requested Reviews // of the commands that wait for approval
	accepted  bool    // a command has needed the ID of a loss since then
	Raced     bool    // the commands of the step run on several nodes at once

	Disturbed int // how many of the running steps are faults, whose effects no dry run can show

	SealOrders map[string]bool // the slots for which a dry run has announced sealing, and the keys whose client has asked for it
	UnsavedOK  map[string]bool // the slots whose keys a person has had sealed without waiting for a backup
	sealed     map[string]bool // the keys that have ever been sealed; like SealOrders, by fingerprint
}

func newReviewLog() ReviewLog {
	return ReviewLog{SealOrders: map[string]bool{}, UnsavedOK: map[string]bool{}, sealed: map[string]bool{}}
}

// hasOwnDryRun matches the commands whose dry run is no review. Their actions check it.
var hasOwnDryRun = regexp.MustCompile(`^(backup|keys|cluster) restore `)

// review takes the dry run of a command, if it has one. The record ignores it, so any effect that it has is a finding.
func (w *World) review(m *Machine, input string, args []string) error {
	if w.Reviews.before == nil || hasOwnDryRun.MatchString(strings.Join(args, " ")) {
		return nil
	}

	out, err := w.Run(m, input+"\n", append(slices.Clone(args), "--dry-run", "-o", "json")...)
	err = IgnoreFinding(err) // such a dry run has printed its review too

	if Refused(err) && strings.Contains(err.Error(), "--dry-run") { // it has none
		return nil
	}

	w.Note("%s$ keyferry %s --dry-run", m.Name, strings.Join(args, " "))
	if Refused(err) { // the real command must then be refused too, or have no consequences
		w.Note("    %v", err)
		return nil
	} else if err != nil {
		return err
	}

	return w.recordReview(out)
}

// ReviewOperation takes the dry run of an operation of the API, for a command that has a dry run of its own.
func (w *World) ReviewOperation(m *Machine, path string, request map[string]any) error {
	if w.Reviews.before == nil {
		return nil
	}

	body, err := json.Marshal(request)
	if err != nil {
		return err
	}

	w.Note("%s: dry run of POST %s %s", m.Name, path, body)
	r, err := m.api.Post("http://keyferry/api/v1/dry-run"+path, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer r.Body.Close()

	answer, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if r.StatusCode != http.StatusOK { // the real command must then be refused too, or have no consequences
		w.Note("    %s", answer)
		return nil
	}
	return w.recordReview(string(answer))
}

// recordReview adds the JSON of a dry run to the reviews of the step.
func (w *World) recordReview(out string) error {
	var r review
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		return w.Broken(DryRunWrong, "it prints no review: %q", out)
	}

	for _, c := range r.Consequences {
		w.Note("    %s: %s: %s", c.Kind, c.Subject, c.Text)
	}
	w.Reviews.Recent = append(w.Reviews.Recent, r)
	return nil
}

// Request runs a command that may be left waiting for approval. Its review counts until no request waits.
func (w *World) Request(m *Machine, args ...string) (string, error) {
	if err := w.review(m, "", args); err != nil {
		return "", err
	}
	w.Reviews.requested = append(w.Reviews.requested, w.Reviews.Recent...)
	return w.Typed(m, "", args...)
}

// facts are what a review can be wrong about.
type facts struct {
	keys   map[string]keyFacts // by fingerprint
	shared map[Place]bool      // the tokens whose code only custodians can rebuild
	seats  map[Place]string    // the serial number of each token that is in a slot
	access map[string][]slotGrant
}

type keyFacts struct {
	works   bool     // it is expected, and a working token has it
	listed  bool     // Keyferry knows where it is
	lacking []string // the nodes whose token in its slot does not have it
}

// A slotGrant is a line of "slots access" that is in force.
type slotGrant struct {
	way    string
	holder string // as a review has to name it
}

func (w *World) readFacts() (*facts, error) {
	f := &facts{keys: map[string]keyFacts{}, shared: map[Place]bool{}, seats: map[Place]string{}, access: map[string][]slotGrant{}}
	for _, k := range w.Keys {
		known := keyFacts{works: k.Usable() && len(w.Copies(k)) > 0, listed: !k.unlisted}
		for _, m := range w.Seated(k.Slot) {
			known.listed = known.listed && !m.Unread[k.Slot]
			if !m.Holds(k) {
				known.lacking = append(known.lacking, m.Name)
			}
		}
		f.keys[k.Fingerprint] = known
	}

	for _, slot := range w.SeatedSlots() {
		for _, m := range w.Seated(slot) {
			f.seats[Place{m.Name, slot}] = m.Seats[slot].Serial
			f.shared[Place{m.Name, slot}] = m.Shared(slot)
		}

		// Reviews leave out the access to a slot without keys.
		if w.Find(func(k *Key) bool {
			return k.Slot == slot && f.keys[k.Fingerprint].works && f.keys[k.Fingerprint].listed
		}) == nil {
			continue
		}

		grants, err := w.First().slotGrants(slot)
		if err != nil {
			return nil, err
		}
		f.access[slot] = grants
	}

	return f, nil
}

// slotGrants returns who has access to a slot. It leaves out limits, which name nobody, and what follows from another line.
func (m *Machine) slotGrants(slot string) (list []slotGrant, err error) {
	var answer struct {
		Grants []struct {
			Way, Name, Node string
			Members         []string
			Waits, Removed  bool
		}
	}
	err = m.Get("/slots/"+slot+"/access", &answer)

	for _, g := range answer.Grants {
		if g.Waits || g.Removed {
			continue
		}

		switch g.Way {
		case "role", "officer", asClient, "application-manual":
			list = append(list, slotGrant{g.Way, g.Name})
		case "node", "unattended", "code":
			list = append(list, slotGrant{g.Way, g.Node})
		case "custodians", "cards":
			for _, name := range g.Members {
				list = append(list, slotGrant{g.Way, name})
			}
		}
	}

	return list, err
}

// CheckReviews compares what a step has done with its dry runs.
func (w *World) CheckReviews(t Target) error {
	now, err := w.readFacts()
	if err != nil {
		return err
	}

	log := &w.Reviews
	log.Recent = append(log.Recent, log.requested...)
	if log.before != nil {
		err = w.checkSeals(now)
	}
	if err == nil && log.before != nil && log.Disturbed == 0 {
		err = cmp.Or(w.checkReviewedLosses(t, now), w.checkGivenUp(now), w.checkGains(now))
	}

	log.before = now
	log.Recent = nil
	log.accepted = false
	waits := w.Find(func(k *Key) bool { return k.Request != "" }) != nil ||
		slices.ContainsFunc(ClientNames, func(name string) bool { return w.Clients[name].Request != "" })
	if !waits {
		log.requested = nil
	}
	return err
}

// checkReviewedLosses: a dry run has named each key that a command has left without a working copy, and has said if no backup has it. A
// node that has the only copy of such a key leaves only with the ID of the loss, unless it was stolen.
func (w *World) checkReviewedLosses(t Target, now *facts) error {
	log := w.Reviews
	for _, k := range w.Keys {
		was := log.before.keys[k.Fingerprint]
		byProgram := k.Deleted || k.End == ByClient || k.End == ByPolicy
		if !was.works || !was.listed || now.keys[k.Fingerprint].works || byProgram {
			continue
		}
		if !log.Recent.lose(k) {
			return w.Broken(lossUnreviewed, "%s", k)
		}

		// Commands that race each see the other copies. A backup that Keyferry has named may be deleted by now.
		if log.Raced || k.Escrowed || len(k.Files) > 0 {
			continue
		}

		saved, err := w.saved(k)
		switch {
		case err != nil:
			return err
		case saved:
		case !log.Recent.loseForGood(k):
			return w.Broken(finalUnreviewed, "%s", k)
		case t.M != nil && !slices.Contains(w.Members, t.M) && t.Action != "declare-stolen" && !log.accepted:
			return w.Broken(lossUnaccepted, "%s was only on %s, and is in no backup", k, t.Node)
		}
	}

	return nil
}

// saved reports whether the destination, which stands for another machine, has a backup of a key.
func (w *World) saved(k *Key) (bool, error) {
	if k.Kind == p11child.Fixed {
		return false, nil
	}
	file, err := w.FileWith(k)
	return file != "", err
}

// checkGivenUp: nobody can open a shared token that has left its slot while its node stays. A dry run has called that final.
func (w *World) checkGivenUp(now *facts) error {
	for at, shared := range w.Reviews.before.shared {
		_, stays := now.seats[at]
		if m := w.Member(at.Node); !shared || stays || m == nil || m.Removed[at.Slot] == nil {
			continue
		}
		if !w.Reviews.Recent.say("final", func(string) bool { return true }) {
			return w.Broken(tokenUnreviewed, "that of %s in slot %s", at.Node, at.Slot)
		}
	}
	return nil
}

// checkSeals: a key is sealed only with a backup on another machine, and by an order that a dry run has announced or its client has given.
// Background work may then fulfil the order's conditions. A command that takes away a token for which the key waits has to name the key.
func (w *World) checkSeals(now *facts) error {
	log := w.Reviews
	for _, k := range w.Keys {
		if k.Kind == p11child.Fixed || !k.Sealed || log.sealed[k.Fingerprint] {
			continue
		}

		log.sealed[k.Fingerprint] = true
		ordered := log.SealOrders[k.Slot] || log.SealOrders[k.Fingerprint]
		if !ordered && !log.Recent.seal(k) {
			return w.Broken(sealUnreviewed, "%s", k)
		}

		for _, node := range log.before.keys[k.Fingerprint].lacking {
			at := Place{node, k.Slot}
			left := now.seats[at] != log.before.seats[at] && (w.Member(node) == nil || !w.Member(node).Holds(k))
			if left && log.Disturbed == 0 && !log.Recent.seal(k) {
				return w.Broken(sealUnreviewed, "%s was waiting for %s", k, node)
			}
		}

		if log.UnsavedOK[k.Slot] {
			continue
		}
		if saved, err := w.saved(k); err != nil || !saved {
			return cmp.Or(err, w.Broken(SealUnsaved, "%s", k))
		}
	}

	return nil
}

// checkGains: a dry run has named everybody who is new in "slots access".
func (w *World) checkGains(now *facts) error {
	for slot, before := range w.Reviews.before.access {
		for _, g := range now.access[slot] {
			if !slices.Contains(before, g) && !w.Reviews.Recent.give(slot, g) {
				return w.Broken(accessUnreviewed, "slot %s now has %s (%s)", slot, g.holder, g.way)
			}
		}
	}
	return nil
}
