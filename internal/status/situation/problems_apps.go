package situation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/apps"
	"github.com/keyferry/keyferry/node/signing"
	"github.com/keyferry/keyferry/webconf/paths"
)

// An AppState is the state of an application on one node, with its last restart there.
type AppState struct {
	Node       string
	Waits      string    // what its restart is waiting for
	Again      time.Time // when a failed restart is repeated; known only for this node
	Hold       apps.Hold // why a restart that is due is postponed
	Restarting bool      // it is the node's turn to restart
	cluster.Run
}

// AppStates returns the state of an application on each node where it runs or was restarted.
func (v *Situation) AppStates(a cluster.App) (list []AppState) {
	for _, name := range v.Names() {
		run, ran := a.Runs[name]
		if !a.On(name) && !ran {
			continue
		}
		s := AppState{Node: name, Run: run, Hold: v.AppHolds[a.Name][name], Restarting: a.HasTurn(name, v.Now)}
		if a.On(name) && a.Restart.Kind != cluster.RestartNone {
			s.Waits = apps.AppWaits(v.State, a.Name, name)
		}
		if name == v.Node { // the local state is newer than the replicated one
			if s.Waits = v.AppWaits[a.Name]; s.Waits == "" {
				s.Again = v.AppAgain[a.Name]
			}
		}
		list = append(list, s)
	}
	return list
}

var restartFailed = define(Kind{Code: "restart_failed", severity: Bad, Local: true,
	Says:    "Application {subject} was not restarted on {node}.",
	plural:  "Restarts of {subjects} have failed on {nodes}.",
	visible: func(v *Situation, id Identity) bool { return v.AppWaits[id.Subject] == "" }})

// restartProblems reports the applications of this node that did not start. Those that wait for a slot are named in its problem.
func (v *Situation) restartProblems() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.State.Apps)) {
		a := v.State.Apps[name]
		run, ok := a.Runs[v.Node]
		if !a.On(v.Node) || !ok || run.OK || v.AppWaits[name] != "" || a.Restart.Kind == cluster.RestartNone {
			continue
		}
		remedy := "Keyferry does not try again. Fix the problem, then restart the application from its page."
		if again, ok := v.AppAgain[name]; ok {
			remedy = fmt.Sprintf("Keyferry tries again %s (attempt %d of %d).", v.relative(again), run.Try+1, run.Tries)
		}
		list = append(list, restartFailed.problem(v.Node, name).addRemedy("%s", remedy).withLink(paths.Application(name), "Show application").
			withText("Application %s was not restarted on %s: %s", name, v.Node, words.Stopped(run.Detail)))
	}
	return list
}

var restartPostponed = define(Kind{Code: "restart_postponed", severity: Warn,
	Says:    "The restart of application {subject} is postponed.",
	remedy:  "During this time it may not see new keys, certificates or authentication codes.",
	visible: func(v *Situation, _ Identity) bool { return len(v.Silent()) == 0 }})

// postponedRestarts reports the applications whose restart is postponed until something is fixed, with one problem for each cause.
func (v *Situation) postponedRestarts() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.AppHolds)) {
		var holds []apps.Hold
		nodes := map[apps.Hold][]string{}
		for _, node := range slices.Sorted(maps.Keys(v.AppHolds[name])) {
			h := v.AppHolds[name][node]
			if h.Stopped() && nodes[h] == nil {
				holds = append(holds, h)
			}
			nodes[h] = append(nodes[h], node)
		}
		for _, h := range holds {
			list = append(list, restartPostponed.problem("", name).withLink(paths.Application(name), "Show application").
				withText("The restart of application %s on %s is postponed, because %s", name, words.And(nodes[h]), words.Stopped(h.Cause)).
				addRemedy(`%s To restart it anyway, use its page or "keyferry applications restart %s" on the node.`, h.Remedy, name))
		}
	}
	return list
}

var (
	clientExpires = define(Kind{Code: "signing_client_expires", severity: Warn, Plain: true, link: link{"/signing-clients", "Show clients"},
		Says:    "The client {subject} expires soon.",
		remedy:  "Afterwards, the program gets no signatures. Extend the client, or add another one for the program.",
		visible: clientNotExpired})
	clientSuspended = define(Kind{Code: "signing_client_suspended", severity: Warn, Plain: true, link: link{"/signing-clients", "Show clients"},
		Says: "The client {subject} cannot use keys."})
	clientNotRenewed = define(Kind{Code: "client_certificate_not_renewed", severity: Warn, Plain: true,
		Says: "The PKCS#11 client {subject} has not renewed its certificate."})
	credentialDue = define(Kind{Code: "client_credential_due", severity: Warn, Plain: true,
		Says: "The replicas of the PKCS#11 client {subject} need a new credential."})
)

const (
	clientWarning  = 10 * 24 * time.Hour // before the end of a signing client
	clientInUse    = 7 * 24 * time.Hour  // since its last use
	renewalWarning = 20 * 24 * time.Hour // before the end of a certificate that an agent should have renewed
)

// signingProblems reports the programs that will soon get no signatures. It omits an expiring client that is no longer in use.
func (v *Situation) signingProblems() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.State.SigningClients)) {
		c := v.State.SigningClients[name]
		left := c.Until.Sub(v.Now)
		if c.Suspended && left > 0 && c.SuspendedAt() != cluster.ClusterRestored { // a restore has its checklist
			list = append(list, clientSuspended.problem("", name).addRemedy("That is %s.", signing.Suspension(c)))
		}
		if !c.Suspended && left > 0 && left < clientWarning && v.Now.Sub(c.Contact().Used) < clientInUse {
			list = append(list, clientExpires.problem("", name).withText("The client %s expires %s.", name, v.relative(c.Until)))
		}
		if advice := signing.CredentialAdvice(v.State, c, v.Now); advice != "" {
			list = append(list, credentialDue.problem("", name).addRemedy("%s", advice).withLink(paths.SigningClient(name), "Show client"))
		}
		if end := c.Machine.Certificate.Until; c.Enrolled() && !c.Replicas && !c.Suspended && left > 0 && end.Before(c.Until) && end.Sub(v.Now) < renewalWarning {
			remedy := fmt.Sprintf("It expires %s. Check that keyferry-client runs on %s and reaches a node.", v.relative(end), c.Machine.Name)
			if !v.Now.Before(end) {
				remedy = "It has expired, so the program cannot use keys. Create a new enrollment code, or revoke the client."
			}
			list = append(list, clientNotRenewed.problem("", name).addRemedy("%s", remedy).withLink(paths.SigningClient(name), "Show client"))
		}
	}
	return list
}

func clientNotExpired(v *Situation, id Identity) bool {
	c, there := v.State.SigningClients[id.Subject]
	return !there || c.Suspended || c.Until.After(v.Now) || v.Now.Sub(c.Contact().Used) >= clientInUse
}
