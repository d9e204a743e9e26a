package explore

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// Each command that has a dry run gets one first. After the step, the explorer compares the tokens, the destination and "slots access" with
// what they were before. Each loss, seal and gain in access must have been in one of those reviews.

var (
	lossUnreviewed   = kind{"a command takes the last working copy of a key, and its dry run does not name the key", true}
	finalUnreviewed  = kind{"a command loses a key that is in no backup, and its dry run does not say so", true}
	tokenUnreviewed  = kind{"a command gives up a shared token, and its dry run does not say that this is final", true}
	lossUnaccepted   = kind{"the removal of a node loses a key without the ID of that loss", true}
	sealUnreviewed   = kind{"a key is sealed, and no dry run has said so", true}
	sealUnsaved      = kind{"a key is sealed without a backup on another machine", true}
	accessUnreviewed = kind{"somebody gains access to a slot, and no dry run has said so", true}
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

// reviews are those of one step.
type reviews []review

func (list reviews) say(kind string, is func(text string) bool) bool {
	return slices.ContainsFunc(list, func(r review) bool { return slices.ContainsFunc(r.texts(kind), is) })
}

var (
	furtherNames = regexp.MustCompile(`\band \d+ more\b`)
	noBackup     = regexp.MustCompile(`(?i)\bno backup|cannot be restored|without a usable copy on a token, in a backup`)
)

// lists reports whether a text names a key, or has too many names for that.
func lists(text string, k *key) bool { return mentions(text, k) || furtherNames.MatchString(text) }

func (list reviews) lose(k *key) bool {
	return list.say("keys", func(text string) bool { return lists(text, k) })
}

// loseForGood reports whether a review says that nothing can bring a key back.
func (list reviews) loseForGood(k *key) bool {
	says := func(text string) bool { return lists(text, k) && noBackup.MatchString(text) }
	return list.say("keys", says) || list.say("final", says) || slices.ContainsFunc(list, func(r review) bool { return says(r.Warning) })
}

func (list reviews) seal(k *key) bool {
	return list.say("final", func(text string) bool { return strings.Contains(text, "non-extractable") && lists(text, k) })
}

// orderSealing reports whether a review says that keys become non-extractable, now or later.
func (list reviews) orderSealing() bool {
	return list.say("final", func(text string) bool { return strings.Contains(text, "non-extractable") }) ||
		slices.ContainsFunc(list, func(r review) bool { return r.Consequences == nil && r.Sealed != nil })
}

// give reports whether a review names the holder of a grant among those who gain access to a slot.
func (list reviews) give(slot string, g slotGrant) bool {
	return slices.ContainsFunc(list, func(r review) bool {
		return slices.Contains(r.Slots, slot) &&
			slices.ContainsFunc(r.texts("access"), func(text string) bool { return strings.Contains(text, g.holder) })
	})
}

// A reviewLog has what the dry runs of a history have said, and what it is compared with. It is no part of the record, because a rollback
// does not take back what people have read.
type reviewLog struct {
	before    *facts  // after the last step
	recent    reviews // since then
	requested reviews // of the commands that wait for approval
	accepted  bool    // a command has needed the ID of a loss since then
	raced     bool    // the commands of the step run on several nodes at once

	disturbed int // how many of the running steps are faults, whose effects no dry run can show

	sealOrders map[string]bool // the slots for which a dry run has announced sealing, and the keys whose client has asked for it
	unsavedOK  map[string]bool // the slots whose keys a person has had sealed without waiting for a backup
	sealed     map[string]bool // the keys that have ever been sealed; like sealOrders, by fingerprint
}

func newReviewLog() reviewLog {
	return reviewLog{sealOrders: map[string]bool{}, unsavedOK: map[string]bool{}, sealed: map[string]bool{}}
}

// hasOwnDryRun matches the commands whose dry run is no review. Their actions check it.
var hasOwnDryRun = regexp.MustCompile(`^(backup|keys|cluster) restore `)

// review takes the dry run of a command, if it has one. The record ignores it, so any effect that it has is a finding.
func (w *world) review(m *machine, input string, args []string) error {
	if w.reviews.before == nil || hasOwnDryRun.MatchString(strings.Join(args, " ")) {
		return nil
	}

	out, err := w.run(m, input+"\n", append(slices.Clone(args), "--dry-run", "-o", "json")...)
	if refused(err) && strings.Contains(err.Error(), "--dry-run") { // it has none
		return nil
	}

	w.note("%s$ keyferry %s --dry-run", m.name, strings.Join(args, " "))
	if refused(err) { // the real command must then be refused too, or have no consequences
		w.note("    %v", err)
		return nil
	} else if err != nil {
		return err
	}

	return w.recordReview(out)
}

// reviewOperation takes the dry run of an operation of the API, for a command that has a dry run of its own.
func (w *world) reviewOperation(m *machine, path string, request map[string]any) error {
	if w.reviews.before == nil {
		return nil
	}

	body, err := json.Marshal(request)
	if err != nil {
		return err
	}

	w.note("%s: dry run of POST %s %s", m.name, path, body)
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
		w.note("    %s", answer)
		return nil
	}
	return w.recordReview(string(answer))
}

// recordReview adds the JSON of a dry run to the reviews of the step.
func (w *world) recordReview(out string) error {
	var r review
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		return w.broken(dryRunWrong, "it prints no review: %q", out)
	}

	for _, c := range r.Consequences {
		w.note("    %s: %s: %s", c.Kind, c.Subject, c.Text)
	}
	w.reviews.recent = append(w.reviews.recent, r)
	return nil
}

// request runs a command that may be left waiting for approval. Its review counts until no request waits.
func (w *world) request(m *machine, args ...string) (string, error) {
	if err := w.review(m, "", args); err != nil {
		return "", err
	}
	w.reviews.requested = append(w.reviews.requested, w.reviews.recent...)
	return w.typed(m, "", args...)
}

// facts are what a review can be wrong about.
type facts struct {
	keys   map[string]keyFacts // by fingerprint
	shared map[place]bool      // the tokens whose code only custodians can rebuild
	seats  map[place]string    // the serial number of each token that is in a slot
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

func (w *world) readFacts() (*facts, error) {
	f := &facts{keys: map[string]keyFacts{}, shared: map[place]bool{}, seats: map[place]string{}, access: map[string][]slotGrant{}}
	for _, k := range w.keys {
		known := keyFacts{works: k.usable() && len(w.copies(k)) > 0, listed: !k.unlisted}
		for _, m := range w.seated(k.slot) {
			known.listed = known.listed && !m.unread[k.slot]
			if !m.holds(k) {
				known.lacking = append(known.lacking, m.name)
			}
		}
		f.keys[k.fingerprint] = known
	}

	for _, slot := range w.seatedSlots() {
		for _, m := range w.seated(slot) {
			f.seats[place{m.name, slot}] = m.seats[slot].serial
			f.shared[place{m.name, slot}] = m.shared(slot)
		}

		// Reviews leave out the access to a slot without keys.
		if w.find(func(k *key) bool {
			return k.slot == slot && f.keys[k.fingerprint].works && f.keys[k.fingerprint].listed
		}) == nil {
			continue
		}

		grants, err := w.first().slotGrants(slot)
		if err != nil {
			return nil, err
		}
		f.access[slot] = grants
	}

	return f, nil
}

// slotGrants returns who has access to a slot. It leaves out limits, which name nobody, and what follows from another line.
func (m *machine) slotGrants(slot string) (list []slotGrant, err error) {
	var answer struct {
		Grants []struct {
			Way, Name, Node string
			Members         []string
			Waits, Removed  bool
		}
	}
	err = m.get("/slots/"+slot+"/access", &answer)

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

// disturbs reports whether an action is a fault or a recovery. The keys and grants that it takes or brings back are in no dry run.
func disturbs(name string) bool {
	others := []string{"fail-token", "repair-token", "force-recovery", "force-lagging-node", "return-node", "give-way", "restore-cluster", comparedRestore}
	return slices.Contains(others, name) || slices.ContainsFunc(machineActions(), func(a action) bool { return a.name == name })
}

// checkReviews compares what a step has done with its dry runs.
func (w *world) checkReviews(t target) error {
	if !w.program.reviews {
		return nil
	}

	now, err := w.readFacts()
	if err != nil {
		return err
	}

	log := &w.reviews
	log.recent = append(log.recent, log.requested...)
	if log.before != nil {
		err = w.checkSeals(now)
	}
	if err == nil && log.before != nil && log.disturbed == 0 {
		err = cmp.Or(w.checkReviewedLosses(t, now), w.checkGivenUp(now), w.checkGains(now))
	}

	log.before = now
	log.recent = nil
	log.accepted = false
	waits := w.find(func(k *key) bool { return k.request != "" }) != nil ||
		slices.ContainsFunc(clientNames, func(name string) bool { return w.clients[name].request != "" })
	if !waits {
		log.requested = nil
	}
	return err
}

// checkReviewedLosses: a dry run has named each key that a command has left without a working copy, and has said if no backup has it. A
// node that has the only copy of such a key leaves only with the ID of the loss, unless it was stolen.
func (w *world) checkReviewedLosses(t target, now *facts) error {
	log := w.reviews
	for _, k := range w.keys {
		was := log.before.keys[k.fingerprint]
		byProgram := k.deleted || k.end == byClient || k.end == byPolicy
		if !was.works || !was.listed || now.keys[k.fingerprint].works || byProgram {
			continue
		}
		if !log.recent.lose(k) {
			return w.broken(lossUnreviewed, "%s", k)
		}

		// Commands that race each see the other copies. A backup that Keyferry has named may be deleted by now.
		if log.raced || k.escrowed || len(k.files) > 0 {
			continue
		}

		saved, err := w.saved(k)
		switch {
		case err != nil:
			return err
		case saved:
		case !log.recent.loseForGood(k):
			return w.broken(finalUnreviewed, "%s", k)
		case t.m != nil && !slices.Contains(w.members, t.m) && t.action != "declare-stolen" && !log.accepted:
			return w.broken(lossUnaccepted, "%s was only on %s, and is in no backup", k, t.node)
		}
	}

	return nil
}

// saved reports whether the destination, which stands for another machine, has a backup of a key.
func (w *world) saved(k *key) (bool, error) {
	if k.kind == fixed {
		return false, nil
	}
	file, err := w.fileWith(k)
	return file != "", err
}

// checkGivenUp: nobody can open a shared token that has left its slot while its node stays. A dry run has called that final.
func (w *world) checkGivenUp(now *facts) error {
	for at, shared := range w.reviews.before.shared {
		_, stays := now.seats[at]
		if m := w.member(at.node); !shared || stays || m == nil || m.removed[at.slot] == nil {
			continue
		}
		if !w.reviews.recent.say("final", func(string) bool { return true }) {
			return w.broken(tokenUnreviewed, "that of %s in slot %s", at.node, at.slot)
		}
	}
	return nil
}

// checkSeals: a key is sealed only with a backup on another machine, and by an order that a dry run has announced or its client has given.
// Background work may then fulfil the order's conditions. A command that takes away a token for which the key waits has to name the key.
func (w *world) checkSeals(now *facts) error {
	log := w.reviews
	for _, k := range w.keys {
		if k.kind == fixed || !k.sealed || log.sealed[k.fingerprint] {
			continue
		}

		log.sealed[k.fingerprint] = true
		ordered := log.sealOrders[k.slot] || log.sealOrders[k.fingerprint]
		if !ordered && !log.recent.seal(k) {
			return w.broken(sealUnreviewed, "%s", k)
		}

		for _, node := range log.before.keys[k.fingerprint].lacking {
			at := place{node, k.slot}
			left := now.seats[at] != log.before.seats[at] && (w.member(node) == nil || !w.member(node).holds(k))
			if left && log.disturbed == 0 && !log.recent.seal(k) {
				return w.broken(sealUnreviewed, "%s was waiting for %s", k, node)
			}
		}

		if log.unsavedOK[k.slot] {
			continue
		}
		if saved, err := w.saved(k); err != nil || !saved {
			return cmp.Or(err, w.broken(sealUnsaved, "%s", k))
		}
	}

	return nil
}

// checkGains: a dry run has named everybody who is new in "slots access".
func (w *world) checkGains(now *facts) error {
	for slot, before := range w.reviews.before.access {
		for _, g := range now.access[slot] {
			if !slices.Contains(before, g) && !w.reviews.recent.give(slot, g) {
				return w.broken(accessUnreviewed, "slot %s now has %s (%s)", slot, g.holder, g.way)
			}
		}
	}
	return nil
}
