package situation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// An AppState is the state of an application on one node, with its last restart there.
type AppState struct {
	Node       string
	Waits      string    // what its restart is waiting for
	Again      time.Time // when a failed restart is repeated; known only for this node
	Hold       apps.Hold // why a restart that is due is postponed
	Restarting bool      // it is the node's turn to restart
	NoCode     string    // why it lacks an authentication code, in sentences
	model.Run
}

// AppStates returns the state of an application on each node where it runs or was restarted.
func (v *Situation) AppStates(a model.App) (list []AppState) {
	lacking := v.withPeers(Separate(v.codeProblemsOf(a)))
	for _, name := range v.Names() {
		run, ran := a.Runs[name]
		if !a.On(name) && !ran {
			continue
		}

		s := AppState{Node: name, Run: run, Hold: v.AppHolds[a.Name][name], Restarting: a.HasTurn(name, v.Now)}
		if a.On(name) && a.Restart.Kind != model.RestartNone {
			s.Waits = apps.AppWaits(v.State, a.Name, name)
		}

		if name == v.Node { // the local state is newer than the replicated one
			if s.Waits = v.AppWaits[a.Name]; s.Waits == "" {
				s.Again = v.AppAgain[a.Name]
			}
		}

		for _, p := range lacking {
			if p.Node == name && p.Subject == a.Name && (p.Kind == appLacksCode.Code || p.Kind == deliveryFailed.Code) {
				s.NoCode = p.Text + " " + p.Remedy
			}
		}
		list = append(list, s)
	}

	return list
}

var (
	appLacksCode = define(Kind{Code: "application_lacks_code", severity: Warn, Plain: true,
		Says:   "Application {subject} lacks an authentication code on {node}.",
		plural: "Applications lack authentication codes on {nodes}: {subjects}."})
	deliveryFailed = define(Kind{Code: "code_not_delivered", severity: Warn, Local: true, visible: ownSlotsOpen,
		Says:   "An authentication code was not delivered to application {subject} on {node}.",
		remedy: "Do not restart it yet. Check the owner and group in its settings, and the directory for codes on {node}."})
)

// appCodeProblems reports the applications that get no code for a slot even while it is active.
func (v *Situation) appCodeProblems() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.State.Apps)) {
		list = append(list, v.codeProblemsOf(v.State.Apps[name])...)
	}
	return list
}

func (v *Situation) codeProblemsOf(a model.App) (list []Problem) {
	if why := v.Undelivered[a.Name]; why != "" {
		list = append(list, deliveryFailed.problem(v.Node, a.Name).withLink(paths.Application(a.Name), "Show application").
			withText("Application %s cannot log in on %s: %s", a.Name, v.Node, words.Stopped(why)))
	}

	remedy := "Nobody knows a generated code. Choose a code delivery for the application (--codes), or change the mode of the slot."
	lacks := Token.Generated
	if a.Delivery.Delivers() {
		remedy = "Before it restarts, let Keyferry also deliver codes that people enter (--manual-codes), or change the slot to generated mode. " +
			"If it gets the code in another way, list the slot under an application without code delivery."
		lacks = func(t Token) bool { return t.Mode != model.Generated && !a.Delivery.Manual }
	}

	clients := slices.Collect(maps.Values(v.State.Clients))
	for _, label := range a.Slots {
		if !a.Delivery.Delivers() && slices.ContainsFunc(clients, func(c model.Client) bool { return c.Slot == label && c.Enrolled() }) {
			continue // it may be that PKCS#11 client, which needs no code
		}

		var parts []Problem
		tokens := v.Tokens(label).Where(func(t Token) bool { return a.On(t.Node) && lacks(t) })
		for _, t := range tokens {
			parts = append(parts, appLacksCode.problem(t.Node, a.Name, label).addRemedy("%s", remedy).withLink(paths.Application(a.Name), "Show application").
				withText("Application %s gets no authentication code for slot %s on %s.", a.Name, label, tokens.Nodes()))
		}

		if len(parts) > 0 {
			p := parts[0]
			p.Identity = ofAll(parts)
			list = append(list, p)
		}
	}

	return list
}

var restartFailed = define(Kind{Code: "restart_failed", severity: Bad, Local: true,
	causes: func(_ causeIndex, p Problem) []problemKey {
		return []problemKey{{deliveryFailed, p.Node, p.Subject}, {appLacksCode, p.Node, p.Subject}}
	},
	Says:    "Application {subject} was not restarted on {node}.",
	plural:  "Restarts of {subjects} have failed on {nodes}.",
	visible: func(v *Situation, id Identity) bool { return v.AppWaits[id.Subject] == "" }})

// restartProblems reports the applications of this node that did not start. Those that wait for a slot are named in its problem.
func (v *Situation) restartProblems() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.State.Apps)) {
		a := v.State.Apps[name]
		run, ok := a.Runs[v.Node]
		if !a.On(v.Node) || !ok || run.OK || v.AppWaits[name] != "" || a.Restart.Kind == model.RestartNone {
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
	clientClosedByEvent = define(Kind{Code: "signing_client_suspended", severity: Warn, Plain: true, link: link{"/signing-clients", "Show clients"},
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
	for _, name := range slices.Sorted(maps.Keys(v.State.Clients)) {
		c := v.State.Clients[name]
		left := c.Until.Sub(v.Now)
		if c.AwaitsDecision() && left > 0 && c.ClosingEvent() != model.ClusterRestored { // a restore has its checklist
			list = append(list, clientClosedByEvent.problem("", name).addRemedy("That is %s.", signing.WhyClosed(c)))
		}
		if !c.InDoubt() && left > 0 && left < clientWarning && v.Now.Sub(c.Contact().Used) < clientInUse {
			list = append(list, clientExpires.problem("", name).withText("The client %s expires %s.", name, v.relative(c.Until)))
		}
		if advice := signing.CredentialAdvice(v.State, c, v.Now); advice != "" {
			list = append(list, credentialDue.problem("", name).addRemedy("%s", advice).withLink(paths.SigningClient(name), "Show client"))
		}

		// An enrolled client renews its own certificate. Report one that is still allowed to work, but whose certificate ends soon and
		// before the client itself does.
		if end := c.Machine.Certificate.Until; c.Enrolled() && !c.Replicas && !c.InDoubt() && left > 0 && end.Before(c.Until) && end.Sub(v.Now) < renewalWarning {
			remedy := fmt.Sprintf("It expires %s. Check that keyferry-client runs on %s and reaches a node.", v.relative(end), c.Machine.Name)
			if !v.Now.Before(end) {
				remedy = "It has expired, so the program cannot use keys. Create a new enrollment code, or revoke the client."
			}
			list = append(list, clientNotRenewed.problem("", name).addRemedy("%s", remedy).withLink(paths.SigningClient(name), "Show client"))
		}
	}

	return list
}

// clientNotExpired is false for a client that has expired while in use. Its warning is then no longer listed, but is not resolved.
func clientNotExpired(v *Situation, id Identity) bool {
	c, there := v.State.Clients[id.Subject]
	return !there || c.InDoubt() || c.Until.After(v.Now) || v.Now.Sub(c.Contact().Used) >= clientInUse
}
