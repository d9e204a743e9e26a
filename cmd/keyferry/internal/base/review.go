package base

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/sys/text"
	"github.com/spf13/cobra"
)

// A review lists the consequences of a change, such as who gains access or which programs stop. Commands do not fetch it themselves: the API
// client calls reviewCall before each operation, which gets the review from a dry run on the node, and shows it or asks the user. A "loss" is
// a consequence that the cluster refuses unless the request accepts it by its ID.

// ReviewState is the state of the review in one command.
type ReviewState struct {
	Ask    bool // the next call that changes something shows its consequences, and asks
	DryRun bool // --dry-run was given

	confirmed bool     // the user has confirmed what is lost, by typing its name
	question  string   // the command's own question, which App.Agree leaves to be asked with the review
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
		if dryRun { // the command's own questions are about a change, too
			_ = yes.Set("true")
		}

		a.Review = ReviewState{Ask: yes.String() != "true" && a.IsWatched(), DryRun: dryRun, confirmed: c.Flags().Changed("confirm")}
		err := run(c, args)
		r := a.Review.result
		if r == nil {
			return cmp.Or(a.Review.stopped, err)
		}

		a.Result = r
		if a.Format == FormatJSON {
			return nil
		}

		printReview(a.Out, *r)
		if !r.Asks() {
			fmt.Fprintln(a.Out, "Nobody would gain access, no known program would stop, and no key would lose a copy.")
		} else if r.Loss != "" {
			fmt.Fprintf(a.Out, "Without a terminal, this needs --accept-loss %s.\n", Printable(r.Loss))
		}
		return a.Say(nil, "Nothing was changed.")
	}
}

// lastingRefusals are the errors of a dry run after which the real call is still made, so that the node records its refusal in the audit log.
// NotFound also comes from an older node that has no dry runs, which then carries out the real call.
var lastingRefusals = []api.Code{api.Denied, api.NotFound, api.Conflict, api.Invalid}

// reviewCall is the api.Reviewer of all commands. It returns the ID of the loss that the real call accepts, or an error that prevents the
// call.
func (a *App) reviewCall(o *api.Operation, dryRun func(alsoOn []string) (review.Review, error)) (loss string, err error) {
	v := &a.Review
	switch {
	case o.Method == http.MethodGet:
		return "", nil
	case v.stopped != nil:
		return "", v.stopped
	case v.DryRun && !o.DryRun:
		return "", errors.New("nothing was changed: with these arguments, the command has no dry run")
	case !v.DryRun && !v.Ask:
		return "", nil
	}

	var r review.Review
	if o.DryRun {
		r, err = dryRun(v.nodes)
	}

	switch {
	case err != nil && (v.DryRun || !slices.Contains(lastingRefusals, api.CodeOf(err))):
		return "", err
	case v.DryRun:
		v.result = &r
		v.stopped = errDryRun
	// Ask if the command has a question of its own, or if the review needs a confirmation. --confirm covers only the consequences for keys and
	// those that are final: any other kind is still asked about.
	case v.question != "", r.Asks(review.Keys, review.Final), r.Asks() && !v.confirmed:
		r, v.stopped = a.confirmReview(r, dryRun)
	}

	// With --node, the first review of an actual change covers all nodes, so later calls do not ask again.
	v.Ask = r.Action == "" || len(v.nodes) == 0
	return r.Loss, v.stopped
}

// confirmReview asks until the consequences are the same after the answer as before it, and returns those.
func (a *App) confirmReview(r review.Review, dryRun func([]string) (review.Review, error)) (review.Review, error) {
	v := &a.Review
	question := "Continue?"
	if len(v.nodes) > 1 {
		question = "Continue on " + text.And(v.nodes) + "?"
	}

	question = cmp.Or(v.question, question)
	v.question = ""
	for lead := ""; ; lead = "The consequences have changed.\n\n" {
		var prompt strings.Builder
		printReview(&prompt, r)
		if err := a.askToGoOn(lead+prompt.String()+question, "--yes"); err != nil || r.Action == "" {
			return r, err
		}
		current, err := dryRun(v.nodes)
		if err != nil || !current.Asks() || current.Digest == r.Digest {
			return r, err
		}
		r = current
	}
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
