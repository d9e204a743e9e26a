package backupcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/status/words"
)

// The command restores the other nodes too if a person says so: with --node, or at the terminal. Otherwise no code leaves this node.

const whatNodesGet = "the recovery code if it must join a key domain, and the authentication code of each slot in which it creates or opens a token"

// chooseNodes sets the other nodes that this run includes.
func (r *guidedRestore) chooseNodes(v restoreflow.View) error {
	var unfinished, proposed, included []string
	for _, n := range v.Nodes {
		if n.Included {
			included = append(included, n.Node)
		}
		if n.State != restoreflow.Done {
			unfinished = append(unfinished, n.Node)
		}
		if n.State != restoreflow.Done && (n.Included || n.By.Kind == "") {
			proposed = append(proposed, n.Node)
		}
	}

	var nodes []string
	switch {
	case r.nodes == "all":
		nodes = append(unfinished, included...)
	case r.nodes != "":
		nodes = strings.FieldsFunc(r.nodes, func(c rune) bool { return c == ',' || c == ' ' })
	case !r.IsTerminal() || r.yes || v.LedBy != "" || len(proposed) == 0:
		return nil
	default:
		answer, err := r.Ask(base.Printable(fmt.Sprintf("This node can also restore %s, now or after joining: each gets %s. Include them? [y/N] ",
			text.And(proposed), whatNodesGet)))
		if err != nil {
			return err
		}
		if slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
			nodes = proposed
		}
	}

	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	r.answers.Others = &restoreflow.Others{Nodes: nodes}
	if r.nodes != "" && len(nodes) > 0 {
		fmt.Fprintln(r.Err, base.Printable(fmt.Sprintf("The restore includes %s. Each gets %s.", text.And(nodes), whatNodesGet)))
	}
	if dropped := slices.DeleteFunc(included, func(node string) bool { return slices.Contains(nodes, node) }); len(dropped) > 0 {
		fmt.Fprintln(r.Err, base.Printable("This leaves out "+text.And(dropped)+", which the restore has included so far."))
	}
	return nil
}

// otherNodes returns those that this run includes.
func (r *guidedRestore) otherNodes(v restoreflow.View) []restoreflow.NodeView {
	return slices.DeleteFunc(slices.Clone(v.Nodes), func(n restoreflow.NodeView) bool {
		return r.answers.Others == nil || !slices.Contains(r.answers.Others.Nodes, n.Node)
	})
}

// otherSteps returns the steps of the other nodes that this run includes.
func (r *guidedRestore) otherSteps(v restoreflow.View) (steps []restoreflow.Step) {
	for _, n := range r.otherNodes(v) {
		steps = append(steps, n.Steps...)
	}
	return steps
}

// checkOthers fails if an included node has joined and lacks keys. Otherwise it says what is left for the other nodes.
func (r *guidedRestore) checkOthers(v restoreflow.View) error {
	var unfinished, expected, alone []string
	for _, n := range v.Nodes {
		chosen := slices.ContainsFunc(r.otherNodes(v), func(other restoreflow.NodeView) bool { return other.Node == n.Node })
		switch {
		case n.State == restoreflow.Done:
		case chosen && n.Joined:
			unfinished = append(unfinished, n.Node)
		case n.Included && !n.Joined:
			expected = append(expected, n.Node)
		case !n.Included && n.By.Kind == "":
			alone = append(alone, n.Node)
		}
	}

	if len(expected) > 0 {
		r.Note(fmt.Sprintf(`Let %s join, with "keyferry nodes invite NODE". Each then gets its slots and keys automatically until %s, `+
			`when this node forgets the codes. If a slot has custodians, call them after that, so that they need to come only once.`,
			text.And(expected), v.Until.UTC().Format("15:04 UTC")))
	}
	if len(alone) > 0 {
		r.Note(fmt.Sprintf(`For %s, run this command with --node all, or on each node after it has joined.`, text.And(alone)))
	}

	if len(unfinished) > 0 {
		return fmt.Errorf(`the restore is not finished on %s. It continues automatically when others have acted. For anything else, run this command again`,
			base.Printable(text.And(unfinished)))
	}
	return nil
}

// nodeRows prints the steps of the other nodes.
func nodeRows(nodes []restoreflow.NodeView, row func(...any)) {
	for _, n := range nodes {
		row("")
		switch {
		case n.Unknown:
			row(n.Node + " has not joined, and the lost cluster had no node with this name. Check the name after --node.")
		case !n.Joined:
			row(n.Node + " has not joined yet.")
		case n.Problem != "":
			row("On " + n.Node + ": " + words.Sentence(n.Problem))
		case len(n.Steps) == 0 && n.State == restoreflow.Working:
			row(n.Node + " is joining.")
		default:
			row("On " + n.Node + ":")
		}

		if len(n.Steps) > 0 {
			stepRows(n.Steps, n.Node, row)
		}
	}
}
