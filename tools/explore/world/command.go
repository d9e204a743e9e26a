package world

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Refusal says that Keyferry has not done what it was asked to. The explorer does not know the rules, so that is no fault.
type Refusal string

func (r Refusal) Error() string { return string(r) }

func Refused(err error) bool {
	_, is := errors.AsType[Refusal](err)
	return is
}

// A finding says that a command has done its job, and has found a problem. Callers that do not ask for it see a Refusal.
type finding struct{ Refusal }

func (f finding) Unwrap() error { return f.Refusal }

const findingStatus = 3

// IgnoreFinding returns nil for the error of a command that has done its job.
func IgnoreFinding(err error) error {
	if _, is := errors.AsType[finding](err); is {
		return nil
	}
	return err
}

// uncertain matches the errors after which the record may be wrong, or that only a busy machine causes. They end a history without a verdict.
var uncertain = regexp.MustCompile(`check before you repeat|no leader|has no majority|deadline exceeded|in time\b`)

// Run runs a command on a node, and returns its standard output, also if it fails.
func (w *World) Run(m *Machine, input string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), CommandLimit)
	defer cancel()
	var out, messages strings.Builder
	input, args = w.withReader(input, args)
	cmd := w.Command(ctx, m, args...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = &out
	cmd.Stderr = &messages
	err := w.outOfTurn(cmd.Run)
	if err == nil {
		return out.String(), nil
	}
	return out.String(), Failure(m, args, err, messages.String())
}

// Failure returns the error of a command that has failed.
func Failure(m *Machine, args []string, err error, messages string) error {
	text := strings.Join(strings.Fields(messages), " ")
	exit, ran := errors.AsType[*exec.ExitError](err)
	switch {
	case !ran || !exit.Exited() || uncertain.MatchString(text):
		return fmt.Errorf("keyferry %s on %s: %w: %s", strings.Join(args, " "), m.Name, err, text)
	case exit.ExitCode() == findingStatus:
		return finding{Refusal(text)}
	}
	return Refusal(text)
}

func (w *World) Command(ctx context.Context, m *Machine, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, w.Program.path, append([]string{"--socket", m.Path("socket")}, args...)...)
	cmd.Env = w.ReaderEnvironment()
	return cmd
}

// Typed runs a command like run, and adds it to the transcript.
func (w *World) Typed(m *Machine, input string, args ...string) (string, error) {
	line := m.Name + "$ keyferry"
	for _, a := range args {
		if strings.Contains(a, " ") {
			a = strconv.Quote(a)
		}
		line += " " + a
	}

	if input != "" {
		line += fmt.Sprintf(" <<<$'%s'", strings.ReplaceAll(input, "\n", `\n`))
	}

	w.Note("%s", line)
	out, err := w.Run(m, input+"\n", args...)
	if err != nil {
		w.Note("    %v", err)
	}
	return out, err
}

// Change runs a command that changes something, after its dry run, and with the approvals that policies require. If act is given, the
// audit log must have it once. A command with a finding has made its change.
func (w *World) Change(m *Machine, act, input string, args ...string) (string, error) {
	if err := w.review(m, input, args); err != nil {
		return "", err
	}
	return w.WithApprovals(m, act, func() (string, error) {
		out, err := w.Accepting(args, func(args []string) (string, error) { return w.Typed(m, input, args...) })
		return out, IgnoreFinding(err)
	})
}

// WithApprovals calls command, has people approve the requests that it causes, and repeats it unless the approval has carried it out. If act
// is given, the audit log must have it once.
func (w *World) WithApprovals(m *Machine, act string, command func() (string, error)) (string, error) {
	out, err := command()
	for round := 0; w.mayWait() && (err == nil || Refused(err)); round++ {
		requests, failed := w.NewRequests(m)
		if failed != nil {
			return "", failed
		}
		if len(requests) == 0 {
			break
		}

		repeat := false
		for _, r := range requests {
			if r.Approved || round > 2 { // the command was refused with its approvals
				return out, errors.Join(err, w.withdraw(m, requests...))
			}
			used, failed := w.Approve(m, r.ID)
			if failed != nil {
				return "", failed
			}
			repeat = repeat || !used
		}

		err = nil
		if repeat {
			out, err = command()
		}
	}
	if err == nil && act != "" {
		w.Changes = append(w.Changes, act)
	}
	return out, err
}

func (w *World) HasPolicies() bool { return len(w.Policies) > 0 || w.policyLasts }

// mayWait reports whether a command may need approvals. With a second officer, some do without a policy.
func (w *World) mayWait() bool {
	_, second := w.People[officers[1]]
	return second || w.HasPolicies()
}

// ChangeInto is change for a command with a result in JSON.
func (w *World) ChangeInto(result any, m *Machine, act, input string, args ...string) error {
	out, err := w.Change(m, act, input, append(args, "-o", "json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), result)
}

// A Request waits for approval.
type Request struct {
	ID, Hash, State, Node string
	Approved              bool
	Asker                 struct{ Name string }
	Requires              []requirement
}

type requirement struct {
	Has, Needs int
	Slot       string // if its team approves
}

// Awaits reports whether a request lacks an approval that a person can give.
func (r Request) Awaits(name string) bool {
	inTeam := slices.Contains(Team, name)
	return (len(r.Requires) == 0 && !inTeam) ||
		slices.ContainsFunc(r.Requires, func(q requirement) bool { return q.Has < q.Needs && (q.Slot != "") == inTeam })
}

// NewRequests returns the waiting requests, except those that a step has left for later.
func (w *World) NewRequests(m *Machine) (list []Request, err error) {
	if err := m.Get("/approvals", &list); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(list, func(r Request) bool {
		return r.State != "waiting" || slices.Contains(w.Abandoned, r.ID) || w.Find(func(k *Key) bool { return k.Request == r.ID }) != nil ||
			slices.ContainsFunc(ClientNames, func(name string) bool { return w.Clients[name].Request == r.ID })
	}), nil
}

// officers approve. A request from the command line needs one approval more than its policy says.
var officers = []string{"anna", "bert"}

// Approve has the officers and the team approve a request in the console, and reports whether that has carried it out.
func (w *World) Approve(m *Machine, id string) (used bool, err error) {
	var r Request
	for _, name := range slices.Concat(officers, Team) {
		if err := m.Get("/approvals/"+id, &r); err != nil {
			return false, err
		}
		if r.State != "waiting" || r.Approved {
			break
		}
		if p, exists := w.People[name]; !exists || p.Disabled || name == r.Asker.Name || !r.Awaits(name) {
			continue
		}

		w.approvers = append(w.approvers, name)
		w.Note("%s: %s approves the request in the console", m.Name, name)
		if _, err := w.Visit(m, name, "/approvals/"+id+"/approve", url.Values{"hash": {r.Hash}}); Refused(err) {
			w.Note("    %v", err)
			break
		} else if err != nil {
			return false, err
		}
	}

	if err := m.Get("/approvals/"+id, &r); err != nil {
		return false, err
	}
	if r.State == "used" || (r.State == "waiting" && r.Approved) {
		return r.State == "used", nil
	}
	return false, errors.Join(Refusal("the request could not be approved"), w.WithdrawID(m, id))
}

// WithdrawID ends a request that has waited. Only root on its own node can withdraw it, and officers can reject it only while a policy applies.
func (w *World) WithdrawID(m *Machine, id string) error {
	var r Request
	if err := m.Get("/approvals/"+id, &r); err != nil || r.State != "waiting" {
		return err
	}
	if own := w.Member(r.Node); own != nil && own.Running() {
		return w.withdraw(own, r)
	}
	w.Abandoned = append(w.Abandoned, id)
	w.Note("%s: anna rejects the request in the console", m.Name)
	_, err := w.Visit(m, "anna", "/approvals/"+id+"/reject", url.Values{"reason": {"not needed"}})
	return err
}

func (w *World) withdraw(m *Machine, requests ...Request) error {
	for _, r := range requests {
		if r.State == "waiting" {
			if _, err := w.Typed(m, "", "approvals", "withdraw", r.ID); err != nil {
				return err
			}
		}
	}
	return nil
}
