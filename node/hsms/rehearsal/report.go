package rehearsal

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/keys/rewrap"
)

// A Report has no serial numbers, labels or paths of the owner.
type Report struct {
	Tested []hsm.Ability // the self-test of the first token
	Steps  []Step

	ways map[string]Step // by hsm.OnlySend and hsm.OnlyReceive: the step that decides whether the first token can do that

	underStep Step // the same for copies under a wrapping key
	creates   bool // a step has created a key on the first token
}

// A Step is one line of a report.
type Step struct {
	What   string `json:"what"`
	Answer string `json:"answer"` // hsm.Works, hsm.Fails or NotTried
	Why    string `json:"why,omitempty"`
	Call   string `json:"call,omitempty"` // the PKCS#11 function that has failed
	Remedy string `json:"remedy,omitempty"`

	Optional bool `json:"optional,omitempty"` // it has failed, but nodes work on this device without it
}

// NotTried is the answer for a step that did not run to its end, although nothing in it has failed.
const NotTried = "not tried"

// Result returns all but What as one line.
func (s Step) Result() string {
	return strings.TrimSuffix(s.Answer+": "+strings.TrimSpace(s.Why+" "+s.Remedy), ": ")
}

// createKeys is a finding that a probe has only for some devices.
const createKeys = "Create keys"

// AddTo adds the self-test to a probe, which then says that keys can be copied only if a step has done that.
func (r Report) AddTo(p *hsm.Probe) {
	p.Try(r.Tested)
	for i, f := range p.Findings {
		if f.What == createKeys && r.creates {
			p.Findings[i] = hsm.Finding{What: createKeys, Answer: hsm.Works}
		}
		way, copies := map[string]string{hsm.CopyFromHere: hsm.OnlySend, hsm.CopyToHere: hsm.OnlyReceive}[f.What]
		switch step := r.ways[way]; {
		case !copies || f.Answer != hsm.Works || step.Answer == hsm.Works:
		case step.Answer == hsm.Fails:
			p.Findings[i].Answer = hsm.Fails
			p.Findings[i].Why = step.Why
		default:
			p.Findings[i].Answer = hsm.Unknown
			p.Findings[i].Why = "Its test has passed, but no step has copied a key that way."
		}
	}

	r.addWrappingKeyFinding(p)
}

// A skip is why a step is not tried.
type skip struct{ why, remedy string }

func (s skip) Error() string { return s.why }

// An activity is a part of a step, with the remedy for the case that nothing is known about the device.
type activity struct{ name, remedy string }

var (
	listing    = activity{"listing objects", "Check that the device is connected, and that the token's user may read its objects"}
	creating   = activity{"creating a key", "Let the token's user create such keys"}
	certifying = activity{"storing a certificate", "Let the token's user store certificates"}
	signing    = activity{"signing", "Let the token's user sign with such keys"}
	sending    = activity{"wrapping keys", "Allow the wrapping of private keys in the HSM's policy and for the token's user"}
	receiving  = activity{"unwrapping keys", "Allow the unwrapping of keys in the HSM's policy and for the token's user"}
	comparing  = activity{"reading keys back", "Applications would not find such keys as they were: " + tellProject}
	destroying = activity{"destroying keys", "Let the token's user destroy objects, and run this test again to remove its keys"}
	locking    = activity{"using the backup key", "Name another module, such as SoftHSM, as admin_module"}
	joining    = activity{"using a domain key", "Use slots without a key domain on this HSM"}

	transfers = map[string]activity{hsm.OnlySend: sending, hsm.OnlyReceive: receiving}
)

const tellProject = "send this report with -o json to the project"

// A failure is an error with the place where it has happened.
type failure struct {
	side *side
	in   activity
	err  error
}

func (f *failure) Error() string {
	return fmt.Sprintf("%s on %s: %s", f.in.name, f.side.name, brief(f.err))
}
func (f *failure) Unwrap() error { return f.err }

// brief words an error of an HSM without its object, which is private, and without its advice, which becomes the remedy.
func brief(err error) string {
	_, worded := errors.AsType[errs.Explained](err)
	_, placed := errors.AsType[*failure](err)
	if e, is := errors.AsType[*hsm.Error](err); is && !worded && !placed {
		err = &hsm.Error{Code: e.Code, Detail: e.Detail, RV: e.RV, Call: e.Call}
	}
	return err.Error()
}

func (s *side) failed(in activity, err error) error {
	if err == nil {
		return nil
	}
	return &failure{s, in, err}
}

func (f *failure) remedy() string {
	switch code, maker := hsm.CodeOf(f.err), f.side.Profile().Maker; {
	case code == hsm.Down || code == hsm.Timeout || code == hsm.NoToken || code == hsm.NotLoggedIn || code == hsm.Stale:
		return "Check the connection to the device, and run this test again"
	case errors.Is(f.err, rewrap.ErrNoRelay):
		return locking.remedy
	case f.in == sending:
		return cmp.Or(maker.Send, f.in.remedy)
	case f.in == receiving:
		return cmp.Or(maker.Receive, f.in.remedy)
	}
	return f.in.remedy
}

// callInNote finds the function in a note of the self-test, which has no field for it.
var callInNote = regexp.MustCompile(`\bC_[A-Z]\w+`)

func (r *rehearsal) record(what, note string, err error) {
	s := Step{What: what, Answer: hsm.Works, Why: note}
	if skipped, is := errors.AsType[skip](err); is {
		s.Answer = NotTried
		s.Why = skipped.why
		s.Remedy = skipped.remedy
	} else if err != nil {
		s.Answer = hsm.Fails
		s.Why = brief(err)
		s.Remedy = tellProject
		if f, is := errors.AsType[*failure](err); is {
			s.Remedy = f.remedy()
		}
		if e, is := errors.AsType[*hsm.Error](err); is {
			s.Call = e.Call
			s.Remedy = cmp.Or(e.Advice, s.Remedy)
		}
		s.Call = cmp.Or(s.Call, callInNote.FindString(s.Why))
	}

	s.Why = r.sentence(s.Why)
	s.Remedy = r.sentence(s.Remedy)
	r.Steps = append(r.Steps, s)
}

// excuse marks those of the last n steps that have failed as optional.
func (r *Report) excuse(n int) {
	for i := len(r.Steps) - n; i < len(r.Steps); i++ {
		r.Steps[i].Optional = r.Steps[i].Answer == hsm.Fails
	}
}

// sentence formats a text of the report as a sentence, without the names in r.private.
func (r *rehearsal) sentence(s string) string {
	for _, name := range r.private {
		s = strings.ReplaceAll(s, name, "…")
	}
	if s = strings.TrimRight(s, ". "); s == "" {
		return ""
	}
	if 'a' <= s[0] && s[0] <= 'z' {
		s = strings.ToUpper(s[:1]) + s[1:]
	}
	return s + "."
}
