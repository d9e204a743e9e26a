package explore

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

// A refusal says that Keyferry has not done what it was asked to. The explorer does not know the rules, so that is no fault.
type refusal string

func (r refusal) Error() string { return string(r) }

func refused(err error) bool {
	_, is := errors.AsType[refusal](err)
	return is
}

// uncertain matches the errors after which the record may be wrong, or that only a busy machine causes. They end a history without a verdict.
var uncertain = regexp.MustCompile(`check before you repeat|no leader|has no majority|deadline exceeded|in time\b`)

// run runs a command on a node, and returns its standard output, also if it fails.
func (w *world) run(m *machine, input string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandLimit)
	defer cancel()
	var out, messages strings.Builder
	input, args = w.withReader(input, args)
	cmd := w.command(ctx, m, args...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = &out
	cmd.Stderr = &messages
	err := w.outOfTurn(cmd.Run)
	if err == nil {
		return out.String(), nil
	}
	return out.String(), failure(m, args, err, messages.String())
}

// failure returns the error of a command that has failed.
func failure(m *machine, args []string, err error, messages string) error {
	text := strings.Join(strings.Fields(messages), " ")
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() && !uncertain.MatchString(text) {
		return refusal(text)
	}
	return fmt.Errorf("keyferry %s on %s: %w: %s", strings.Join(args, " "), m.name, err, text)
}

func (w *world) command(ctx context.Context, m *machine, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, w.program.path, append([]string{"--socket", m.path("socket")}, args...)...)
	cmd.Env = w.readerEnvironment()
	return cmd
}

// typed runs a command like run, and adds it to the transcript.
func (w *world) typed(m *machine, input string, args ...string) (string, error) {
	line := m.name + "$ keyferry"
	for _, a := range args {
		if strings.Contains(a, " ") {
			a = strconv.Quote(a)
		}
		line += " " + a
	}

	if input != "" {
		line += fmt.Sprintf(" <<<$'%s'", strings.ReplaceAll(input, "\n", `\n`))
	}

	w.note("%s", line)
	out, err := w.run(m, input+"\n", args...)
	if err != nil {
		w.note("    %v", err)
	}
	return out, err
}

// change runs a command that changes something, after its dry run, and with the approvals that policies require. If act is given, the
// audit log must have it once.
func (w *world) change(m *machine, act, input string, args ...string) (string, error) {
	if err := w.review(m, input, args); err != nil {
		return "", err
	}
	return w.withApprovals(m, act, func() (string, error) {
		return w.accepting(args, func(args []string) (string, error) { return w.typed(m, input, args...) })
	})
}

// withApprovals calls command, has people approve the requests that it causes, and repeats it unless the approval has carried it out. If act
// is given, the audit log must have it once.
func (w *world) withApprovals(m *machine, act string, command func() (string, error)) (string, error) {
	out, err := command()
	for round := 0; w.hasPolicies() && (err == nil || refused(err)); round++ {
		requests, failed := w.newRequests(m)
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
			used, failed := w.approve(m, r.ID)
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
		w.changes = append(w.changes, act)
	}
	return out, err
}

// hasPolicies reports whether a command may need approvals.
func (w *world) hasPolicies() bool { return len(w.policies) > 0 || w.policyLasts }

// changeInto is change for a command with a result in JSON.
func (w *world) changeInto(result any, m *machine, act, input string, args ...string) error {
	out, err := w.change(m, act, input, append(args, "-o", "json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), result)
}

// A request waits for approval.
type request struct {
	ID, Hash, State, Node string
	Approved              bool
	Asker                 struct{ Name string }
	Requires              []requirement // earlier releases may leave it out
}

type requirement struct {
	Has, Needs int
	Slot       string // if its team approves
}

// awaits reports whether a request lacks an approval that a person can give.
func (r request) awaits(name string) bool {
	inTeam := slices.Contains(team, name)
	return (len(r.Requires) == 0 && !inTeam) ||
		slices.ContainsFunc(r.Requires, func(q requirement) bool { return q.Has < q.Needs && (q.Slot != "") == inTeam })
}

// newRequests returns the waiting requests, except those that a step has left for later.
func (w *world) newRequests(m *machine) (list []request, err error) {
	if err := m.get("/approvals", &list); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(list, func(r request) bool {
		return r.State != "waiting" || slices.Contains(w.abandoned, r.ID) || w.find(func(k *key) bool { return k.request == r.ID }) != nil ||
			slices.ContainsFunc(clientNames, func(name string) bool { return w.clients[name].request == r.ID })
	}), nil
}

// officers approve. A request from the command line needs one approval more than its policy says.
var officers = []string{"anna", "bert"}

// approve has the officers and the team approve a request in the console, and reports whether that has carried it out.
func (w *world) approve(m *machine, id string) (used bool, err error) {
	var r request
	for _, name := range slices.Concat(officers, team) {
		if err := m.get("/approvals/"+id, &r); err != nil {
			return false, err
		}
		if r.State != "waiting" || r.Approved {
			break
		}
		if p, exists := w.people[name]; !exists || p.disabled || name == r.Asker.Name || !r.awaits(name) {
			continue
		}

		w.approvers = append(w.approvers, name)
		w.note("%s: %s approves the request in the console", m.name, name)
		if _, err := w.visit(m, name, "/approvals/"+id+"/approve", url.Values{"hash": {r.Hash}}); refused(err) {
			w.note("    %v", err)
			break
		} else if err != nil {
			return false, err
		}
	}

	if err := m.get("/approvals/"+id, &r); err != nil {
		return false, err
	}
	if r.State == "used" || (r.State == "waiting" && r.Approved) {
		return r.State == "used", nil
	}
	return false, errors.Join(refusal("the request could not be approved"), w.withdrawID(m, id))
}

// withdrawID ends a request that has waited. Only root on its own node can withdraw it, and officers can reject it only while a policy applies.
func (w *world) withdrawID(m *machine, id string) error {
	var r request
	if err := m.get("/approvals/"+id, &r); err != nil || r.State != "waiting" {
		return err
	}
	if own := w.member(r.Node); own != nil && own.running() {
		return w.withdraw(own, r)
	}
	w.abandoned = append(w.abandoned, id)
	w.note("%s: anna rejects the request in the console", m.name)
	_, err := w.visit(m, "anna", "/approvals/"+id+"/reject", url.Values{"reason": {"not needed"}})
	return err
}

func (w *world) withdraw(m *machine, requests ...request) error {
	for _, r := range requests {
		if r.State == "waiting" {
			if _, err := w.typed(m, "", "approvals", "withdraw", r.ID); err != nil {
				return err
			}
		}
	}
	return nil
}
