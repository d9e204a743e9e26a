package auditlog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/pki/signatures"
)

// maxNames limits the names in one sentence.
const maxNames = 5

// A Search looks for the signatures of a file in the entries of the state or of an export, and notes what those cannot show.
type Search struct {
	wanted  []signatures.Signature
	related map[string]bool // by model.Scope.Related: whether an entry has it

	entries []model.Entry
	omitted int

	recording bool            // some client has had a record
	counted   map[string]bool // the clients that have signed without one
	losses    []string        // the numbers of the entries with which records may have been lost
	causes    []string        // the words for what these entries show, each once
}

// NewSearch reads a file. Its error completes a sentence on that file.
func NewSearch(file []byte) (*Search, error) {
	wanted, err := signatures.Read(file)
	if err != nil {
		return nil, err
	}

	s := &Search{wanted: wanted, related: map[string]bool{}, counted: map[string]bool{}}
	for _, w := range wanted {
		for _, hash := range w.Hashes {
			s.related[model.RelatedSignature+hash] = false
		}
	}
	return s, nil
}

// Add examines the next entry, from the oldest to the newest.
func (s *Search) Add(e model.Entry) {
	records, _ := model.ClientRecords(e)
	s.recording = s.recording || records || e.Act == model.ActUse

	_, wanted := s.related[e.Related]
	cause, lost := histories.CauseIn(e)
	switch {
	case e.Act == model.ActUse && wanted:
		s.related[e.Related] = true
		s.entries = append(s.entries, e)
		if len(s.entries) > api.MaxPage {
			s.entries = s.entries[1:]
			s.omitted++
		}
	case e.Act == model.ActCounts && e.Result == model.Done && countsSignatures(e):
		s.counted[strings.TrimPrefix(e.Object, "signing-client/")] = true
	case lost: // also without s.recording, because the entry that switched a record on may be lost too
		s.addLoss(e, histories.Name(cause))
	case e.Act == new(commands.RemoveNode).Kind() && e.Result == model.Done && s.recording: // the node may not have delivered its records
		s.addLoss(e, "a removed node")
	}
}

func (s *Search) addLoss(e model.Entry, cause string) {
	s.losses = append(s.losses, fmt.Sprint(e.Seq))
	if !slices.Contains(s.causes, cause) {
		s.causes = append(s.causes, cause)
	}
}

// countsSignatures reads the operation from a detail such as "3 signatures with key …".
func countsSignatures(e model.Entry) bool {
	_, rest, _ := strings.Cut(e.Detail, " ")
	return strings.HasPrefix(rest, model.Signatures)
}

// Result returns what was found. gaps are those that only the caller knows.
func (s *Search) Result(gaps ...string) api.SignatureSearch {
	r := api.SignatureSearch{Entries: append([]model.Entry{}, s.entries...), Gaps: append([]string{}, gaps...)}
	slices.Reverse(r.Entries)
	for _, w := range s.wanted {
		r.Signatures = append(r.Signatures, w.What)
		if !slices.ContainsFunc(w.Hashes, func(hash string) bool { return s.related[model.RelatedSignature+hash] }) {
			r.Missing++
		}
	}

	if s.omitted > 0 {
		r.Gaps = append(r.Gaps, fmt.Sprintf("Older entries with the same signature are not listed: %d.", s.omitted))
	}
	if len(s.counted) > 0 {
		clients := text.Some(slices.Sorted(maps.Keys(s.counted)), maxNames)
		r.Gaps = append(r.Gaps, "The search does not cover the signatures that were only counted, of "+clients+".")
	}
	if len(s.losses) > 0 {
		r.Gaps = append(r.Gaps, "Records may have been lost with "+text.And(s.causes)+": see entry "+text.Some(s.losses, maxNames)+".")
	}
	return r
}

// FindIn searches the view of a node's state.
func (s *Search) FindIn(m *node.Member, view *state.State) api.SignatureSearch {
	for _, e := range view.Audit {
		s.Add(e)
	}

	gaps := Undelivered(m)
	if all := view.Whole().Audit; len(all) > 0 && all[0].Seq > 1 {
		gaps = append(gaps, fmt.Sprintf("The entries before %d were not searched. Search an export with \"keyferry audit verify --signature\".", all[0].Seq))
	}
	if view.Hidden().Any() {
		gaps = append(gaps, "Only the entries that you may see were searched.")
	}
	return s.Result(gaps...)
}

// Undelivered says which nodes may have records of uses that the audit log on this node lacks, as sentences.
func Undelivered(m *node.Member) (gaps []string) {
	if !m.Cluster.Status().Quorum {
		gaps = append(gaps, m.Name()+" sees no majority, so its audit log lacks the latest uses of keys.")
	} else if m.Signing.Undelivered() > 0 {
		gaps = append(gaps, m.Name()+" has uses of keys that are not in the audit log yet.")
	}

	var late []string
	for _, name := range slices.Sorted(maps.Keys(m.State().Nodes)) {
		if name == m.Name() {
			continue
		}
		seen := m.Peers.Seen(name)
		if !seen.Answers || seen.Health.Undelivered > 0 {
			late = append(late, name)
		}
	}

	if len(late) > 0 {
		gaps = append(gaps, "These nodes are offline or behind, and may have uses of keys that are not in the audit log yet: "+text.Some(late, maxNames)+".")
	}
	return gaps
}

// Outcome words the result of a search in one sentence.
func Outcome(r api.SignatureSearch) string {
	switch {
	case len(r.Signatures) > 1:
		return fmt.Sprintf("This has %d signatures, and the audit log has a record of %d.", len(r.Signatures), len(r.Signatures)-r.Missing)
	case r.Missing == 0:
		return "This is " + r.Signatures[0] + ", and the audit log has its record."
	}
	return "This was read as " + r.Signatures[0] + ", of which no record was found."
}

// Unrecorded is true of each search, and worth saying when a signature is missing.
const Unrecorded = "Only clients with a record have their signatures listed. " +
	"Those of people, of Keyferry itself and of programs that load the HSM's own module are not."
