package situation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/words"
)

// A detector is a method of Situation that returns the problems of one topic. Each problems_*.go file declares some kinds of problem
// (see Kind), followed by their detectors and by two sorts of function that a kind can name:
//
//   - Kind.visible says whether the problem could be detected now. A problem that is no longer listed counts as resolved only then:
//     a closed slot, for example, also leaves the list when its node goes offline.
//   - Kind.causes names the problems that would explain this one, so that pages show them together as one Alert.

// A Problem is something that does not work as it should, and what to do about it.
type Problem struct {
	Identity
	Severity string `json:"severity"` // "bad", "warn" or "info"
	Text     string `json:"text"`     // what is wrong, for people
	Remedy   string `json:"remedy"`   // what to do, for people
	Path     string `json:"-"`        // the page where it can be resolved
	Action   string `json:"-"`        // the label of the link to that page

	PartOf string `json:"part_of,omitempty"` // in the list of alerts: the ID of the problem below which it is listed

	remoteText, remoteRemedy string        // see ForOthers
	awaits                   work          // see Passing
	backupCause              catalog.Cause // of keys that lack a backup
}

// Severities.
const (
	Bad  = "bad"  // something fails now, or a key may be lost
	Warn = "warn" // something will fail, or fails elsewhere
	Info = "info" // nothing fails, but users may want to know
)

// Severities lists the severities, the most urgent first.
var Severities = []string{Bad, Warn, Info}

func rank(severity string) int { return slices.Index(Severities, severity) }

func byUrgency(a, b Problem) int { return rank(a.Severity) - rank(b.Severity) }

// detectors find the problems of a member. Problems of the same severity are listed in this order.
var detectors = []func(*Situation) []Problem{
	(*Situation).Obstacles, (*Situation).cloneProblems, (*Situation).recheckProblems, (*Situation).strangerProblems,
	(*Situation).quorumProblems, (*Situation).upgradeProblems, (*Situation).theftProblems, (*Situation).restoreProblems,
	(*Situation).vanishedProblems, (*Situation).tokenProblems, (*Situation).outageProblems,
	(*Situation).jobProblems,
	(*Situation).reportProblems, (*Situation).listingProblems, (*Situation).slotProblems, (*Situation).custodyProblems, (*Situation).LimitProblems,
	(*Situation).selfTestProblems, (*Situation).admissionProblems, (*Situation).oldCodeProblems, (*Situation).domainProblems,
	(*Situation).weakerTokenProblems, (*Situation).ownerProblems,
	(*Situation).conflictProblems, (*Situation).vanishedCertificateProblems,
	(*Situation).appCodeProblems, (*Situation).restartProblems, (*Situation).postponedRestarts, (*Situation).missingKeyProblems,
	(*Situation).incompleteProblems, (*Situation).importProblems, (*Situation).AloneProblems, (*Situation).StuckProblems,
	(*Situation).orderProblems, (*Situation).removedKeyProblems, (*Situation).exposedProblems,
	(*Situation).inventoryProblems, (*Situation).CertificateProblems, (*Situation).unknownExpiryProblems, (*Situation).historyProblems,
	(*Situation).foreignCertificateProblems, (*Situation).watchedProblems, (*Situation).unwatchedProblems, (*Situation).endingCRLProblems,
	(*Situation).crlProblems, (*Situation).uncoveredProblems, (*Situation).revokedProblems, (*Situation).approvedRevocationProblems,
	(*Situation).WaitingProblems, (*Situation).destructionProblems,
	(*Situation).nodeProblems, (*Situation).identityProblems, (*Situation).consoleProblems, (*Situation).lockProblems,
	(*Situation).AuditProblems, (*Situation).auditFileProblems, (*Situation).backupProblems, (*Situation).escrowProblems, (*Situation).signingProblems,
	(*Situation).unservedClients, (*Situation).formerAppProblems, (*Situation).consentProblems,
	(*Situation).recipientProblems, (*Situation).reloadProblems, (*Situation).capacityProblems,
}

// Problems returns the problems that this node knows of, the most urgent first.
func (v *Situation) Problems() (list []Problem) {
	if v.excluded() { // this is the cause of all other problems
		return []Problem{v.exclusionProblem()}
	}
	if v.CatchingUp { // its state is long past
		return []Problem{v.catchingUpProblem()}
	}
	for _, detect := range detectors {
		list = append(list, detect(v)...)
	}
	if v.IsOfflineMachine() {
		list = v.forOfflineMachine(list)
	}
	slices.SortStableFunc(list, byUrgency)
	return list
}

// withText replaces the sentence of the kind with a more specific one. Arguments may be phrases.
func (p Problem) withText(format string, args ...any) Problem {
	sentence := phrasef(format, args...)
	p.Text = sentence.local
	p.remoteText = sentence.remote
	return p
}

// addRemedy appends sentences to the remedy. Arguments may be phrases.
func (p Problem) addRemedy(format string, args ...any) Problem {
	remedy := phrasef(format, args...)
	if p.Remedy != "" {
		remedy = phrasef("%s %s", phrase{p.Remedy, p.remoteRemedy}, remedy)
	}
	p.Remedy = remedy.local
	p.remoteRemedy = remedy.remote
	return p
}

// withRemedy replaces the remedy of the problem's kind.
func (p Problem) withRemedy(remedy string) Problem {
	p.Remedy = ""
	return p.addRemedy("%s", remedy)
}

func (p Problem) withSeverity(severity string) Problem {
	p.Severity = severity
	return p
}

func (p Problem) withLink(path, action string) Problem {
	p.Path = path
	p.Action = action
	return p
}

// ForOthers returns the problem as it is worded for other nodes and notifications: it names the node that found it,
// and its texts are clipped. The argument is not needed, because the detector has written both wordings.
func (p Problem) ForOthers(string) Problem {
	p.Text = Clip(cmp.Or(p.remoteText, p.Text))
	p.Remedy = Clip(cmp.Or(p.remoteRemedy, p.Remedy))
	return p
}

// A phrase is text that depends on where it is read: on the node that found the problem, or anywhere else.
type phrase struct{ local, remote string }

func (p phrase) String() string { return p.local }

func (v *Situation) thisNode() phrase { return phrase{"this node", v.Node} }
func (v *Situation) here() phrase     { return phrase{"here", "on " + v.Node} }

// phrasef is like fmt.Sprintf, and formats both wordings of each phrase among the arguments.
func phrasef(format string, args ...any) phrase {
	remote := slices.Clone(args)
	for i, arg := range args {
		if p, ok := arg.(phrase); ok {
			remote[i] = p.remote
		}
	}
	return phrase{fmt.Sprintf(format, args...), fmt.Sprintf(format, remote...)}
}

// reported attributes a message of this node where others read it, because it may say "this node". A sentence that already names the
// node needs no attribution.
func (v *Situation) reported(message string) phrase {
	return phrase{message, v.Node + " reports: " + message}
}

// Clip bounds a text, which may quote an error of any length.
func Clip(s string) string { return text.Clip(s, 800, "…") }

// maxNamed is the number of nodes, slots or keys that a sentence names. The rest are counted.
const maxNamed = 5

// some joins the first maxNamed names, and counts the rest.
func some(names []string) string {
	if len(names) > maxNamed {
		names = append(slices.Clone(names[:maxNamed]), fmt.Sprintf("%d more", len(names)-maxNamed))
	}
	return words.And(names)
}

// inflect returns the form that agrees with the number n.
func inflect(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}
