package base

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/spf13/cobra"
)

// A review lists the consequences of a change, such as who gains access or which programs stop. Commands do not fetch it themselves: the API
// client calls reviewCall before each operation, which gets the review from a dry run on the node, and shows it or asks the user. A "loss" is
// a consequence that the cluster refuses unless the request accepts it by its ID.

// ReviewState is the state of the review in one command.
type ReviewState struct {
	Ask    bool // the next call that changes something shows its consequences, and asks
	DryRun bool // --dry-run was given

	yes       bool     // --yes was given
	inScripts bool     // calls are reviewed although nobody is asked; see ReviewInScripts
	required  bool     // the next such call runs only after an answer, or with --yes; see RequireAnswer
	seen      string   // the digest and the loss of the last review that the user has confirmed
	nodes     []string // the nodes that --node selects

	stopped error          // why the command must not go on: the user has declined, or the dry run is over
	result  *review.Review // the review that --dry-run prints
}

var errDryRun = errors.New("nothing was changed, because of --dry-run")

// AddReview gives a risky command --yes and --dry-run, and makes it show its consequences at a terminal.
func (a *App) AddReview(c *cobra.Command) {
	var dryRun bool
	if c.Flag("yes") == nil {
		c.Flags().Bool("yes", false, "do not ask for confirmation")
	}
	if c.Flag("dry-run") == nil {
		c.Flags().BoolVar(&dryRun, "dry-run", false, "show the consequences, and change nothing")
	}

	yes := c.Flag("yes").Value
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if dryRun { // it needs no confirmation
			_ = yes.Set("true")
		}

		a.Review = ReviewState{Ask: yes.String() != "true" && a.IsWatched(), DryRun: dryRun, yes: yes.String() == "true"}
		err := run(c, args)
		r := a.Review.result
		if r == nil {
			return cmp.Or(a.Review.stopped, err)
		}

		a.Result = r
		if a.Format != FormatJSON {
			if err := a.printDryRun(c, *r); err != nil {
				return err
			}
		}

		if r.Finding {
			return a.Found(c, "the dry run has found a fault, which is among the consequences")
		}
		return nil
	}
}

// printDryRun prints the review for --dry-run, with the flags that a script needs to accept it.
func (a *App) printDryRun(c *cobra.Command, r review.Review) error {
	printReview(a.Out, r)
	if !r.Asks() {
		fmt.Fprintln(a.Out, "Nobody would gain access to an existing key, no known program would stop, and no key would lose a copy.")
	}

	var flags []string
	for _, field := range r.Confirm {
		if name := flagFor(c, field); name != "" {
			flags = append(flags, "--"+name)
		}
	}
	if r.Loss != "" {
		flags = append(flags, "--accept-loss "+Printable(r.Loss))
	} else if (a.Review.required || r.Explicit) && len(flags) == 0 {
		flags = append(flags, "--yes")
	}
	if len(flags) > 0 {
		fmt.Fprintf(a.Out, "Without a terminal, this needs %s.\n", text.And(flags))
	}

	return a.Say(nil, "Nothing was changed.")
}

// flagFor returns the name of the flag that sets a confirmation field of a request, or "".
func flagFor(c *cobra.Command, field string) string {
	switch name := strings.ReplaceAll(field, "_", "-"); {
	case c.Flag(name) != nil:
		return name
	case field == "confirm":
		return "yes"
	}
	return ""
}

// RequireAnswer is for a command that a script may run only with --yes, or with the ID of its loss. Without them, the next call that changes something asks even if the
// output is no terminal. If nobody can be asked, the refusal has the consequences.
func (a *App) RequireAnswer(yes bool) {
	if !yes || a.Review.DryRun {
		a.Review.Ask = true
		a.Review.required = true
	}
}

// ReviewInScripts is for a command that may undo a protection. A script gets the warning of its review, and needs --yes for an explicit one.
func (a *App) ReviewInScripts() { a.Review.inScripts = true }

// reviewForScript is the review of a call after ReviewInScripts, where nobody watches or --yes was given.
func (a *App) reviewForScript(dryRun api.DryRun) error {
	v := &a.Review
	r, err := dryRun(v.nodes)
	switch {
	case err != nil && (v.yes || slices.Contains(lastingRefusals, api.CodeOf(err))):
		return nil
	case err != nil:
		return err
	case r.Explicit && !v.yes:
		v.stopped = a.confirmReview(r, false)
		return v.stopped
	}

	a.noteWarning(r)
	return nil
}

// noteWarning prints the warning of a review that is not shown.
func (a *App) noteWarning(r review.Review) {
	if r.Warning != "" {
		a.Note("Warning: " + r.Warning)
	}
}

// Consequences returns the review of a call as a paragraph, for a command that refuses to make the call. It returns "" if there is none.
func Consequences[Q, A any](ctx context.Context, a *App, op api.Op[Q, A], q Q) string {
	r, _ := Foresee(ctx, a, op, q) // the command has a refusal of its own
	return Printable(r.Paragraph())
}

// Foresee returns the review of a call without making it, or the refusal that the call would get.
func Foresee[Q, A any](ctx context.Context, a *App, op api.Op[Q, A], q Q) (r review.Review, refusal error) {
	client := a.Node.Reviewing(func(_ *api.Operation, dryRun api.DryRun, _ bool) (api.Consent, error) {
		r, refusal = dryRun(nil)
		return api.Consent{}, errDryRun
	})

	_, _ = op.Call(ctx, client, q)
	return r, refusal
}

// NoteReview prints a whole review to standard error, for a dry run that has a result of its own.
func (a *App) NoteReview(r review.Review) {
	if r.Warning != "" || len(r.Consequences) > 0 {
		fmt.Fprintln(a.Err)
		printReview(a.Err, r)
	}
}

// lastingRefusals are the errors of a dry run after which the real call is still made, so that the node records its refusal in the audit log.
var lastingRefusals = []api.Code{api.Denied, api.NotFound, api.Conflict, api.Invalid}

// noDigest stands for the digest of a review whose dry run was refused. If the real call is not, and has consequences, they are shown.
const noDigest = "none"

// reviewCall is the api.Reviewer of all commands. It returns what the user has agreed to, or an error that prevents the call.
func (a *App) reviewCall(o *api.Operation, dryRun api.DryRun, changed bool) (api.Consent, error) {
	v := &a.Review
	switch {
	case o.Method == http.MethodGet:
		return api.Consent{}, nil
	case v.stopped != nil:
		return api.Consent{}, v.stopped
	case v.DryRun && !o.IsRisky():
		return api.Consent{}, errors.New("nothing was changed: with these arguments, the command has no dry run")
	}

	if !v.DryRun && !v.Ask && !changed {
		if v.inScripts && o.IsRisky() {
			return api.Consent{}, a.reviewForScript(dryRun)
		}
		return api.Consent{}, nil
	}

	var r review.Review
	var err error
	if o.IsRisky() {
		r, err = dryRun(v.nodes)
	}

	switch {
	case err != nil && (v.DryRun || changed || !slices.Contains(lastingRefusals, api.CodeOf(err))):
		return api.Consent{}, err
	case err != nil && v.required && !a.IsTerminal(): // --yes would not help
		return api.Consent{}, err
	case v.DryRun:
		v.result = &r
		v.stopped = errDryRun
	case v.required && !a.IsWatched() && r.Loss != "" && model.AcceptsLoss(a.Loss, r.Loss): // the ID confirms more exactly than --yes
		v.required = false
		a.noteWarning(r)
	case v.required, r.Asks() && (changed || r.Digest+r.Loss != v.seen):
		v.stopped = a.confirmReview(r, changed)
	}

	// With --node, the first review of an actual change covers all nodes, so later calls do not ask again.
	v.Ask = r.Action == "" || len(v.nodes) == 0
	if len(v.nodes) > 1 { // its ID is for the loss on all of them
		a.Loss = cmp.Or(r.Loss, a.Loss)
	}
	return api.Consent{Digest: cmp.Or(r.Digest, noDigest), Loss: r.Loss, AlsoOn: v.nodes}, v.stopped
}

// confirmReview shows a review, and asks.
func (a *App) confirmReview(r review.Review, changed bool) error {
	v := &a.Review
	v.required = false
	v.seen = r.Digest + r.Loss
	if !a.IsTerminal() {
		flags := "--yes"
		if r.Loss != "" {
			flags = "--accept-loss " + Printable(r.Loss)
		}
		return a.Agree(cmp.Or(Printable(r.Paragraph()), "This needs a confirmation."), flags)
	}

	var prompt strings.Builder
	if changed {
		prompt.WriteString("The consequences have changed.\n\n")
	}
	printReview(&prompt, r)

	if len(v.nodes) > 1 {
		prompt.WriteString("Continue on " + text.And(v.nodes) + "?")
	} else {
		prompt.WriteString("Continue?")
	}
	return a.Agree(prompt.String(), "--yes")
}

func printReview(to io.Writer, r review.Review) {
	if r.Warning != "" {
		fmt.Fprintf(to, "Warning: %s\n\n", Printable(r.Warning))
	}
	for _, section := range r.Sections() {
		fmt.Fprintf(to, "%s:\n", section.Title)
		for _, line := range section.Lines {
			fmt.Fprintf(to, "  %s\n    %s\n", Printable(line.Who), Printable(line.How))
		}
		fmt.Fprintln(to)
	}
}
