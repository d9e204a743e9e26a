package main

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

// riskyCommands show their consequences at a terminal, and have --yes and --dry-run. Their operations must have a dry run.
var riskyCommands = []string{
	"slots mode", "slots change-code", "slots rotate-code", "slots deactivate", "slots custodians", "slots remove", "slots forget", "slots admit", "slots level",
	"slots create", "slots purposes", "slots isolation", "slots wrapping-key", "slots sync", "sync follow",
	"keys create", "keys import", "keys rename", "keys purpose", "keys remove", "keys destroy", "keys confirm-loss", "keys forget-destroyed", "keys crl revoke",
	"escrow add", "escrow remove", "escrow remove-master-key", "backup cards use", "backup cards remove", "backup destinations remove",
	"applications create", "applications remove", "clients create", "clients change", "clients resume", "clients remove", "programs remove",
	"people create", "people roles", "people enable", "people disable", "people remove", "policies set", "policies remove", "nodes remove", "nodes replace",
}

// reviewing is the state of the review in one command.
type reviewing struct {
	ask, dryRun bool
	confirmed   bool     // the user has confirmed what is lost, by typing its name
	question    string   // the command's own, which is asked together with the review
	nodes       []string // that --node selects

	stopped error          // the command must not go on
	result  *review.Review // of the dry run
}

var errDryRun = errors.New("nothing was changed, because of --dry-run")

func (a *app) addReviews(root *cobra.Command) {
	for _, path := range riskyCommands {
		c := root
		for name := range strings.FieldsSeq(path) {
			c = subcommand(c, name)
		}
		a.addReview(c)
	}
}

func (a *app) addReview(c *cobra.Command) {
	var dryRun bool
	if c.Flag("yes") == nil {
		c.Flags().Bool("yes", false, "do not ask for confirmation")
	}
	if c.Flag("dry-run") == nil {
		c.Flags().BoolVar(&dryRun, "dry-run", false, "show the consequences, and change nothing")
	}
	run, yes := c.RunE, c.Flag("yes").Value
	c.RunE = func(c *cobra.Command, args []string) error {
		if dryRun { // the command's own questions are about a change, too
			_ = yes.Set("true")
		}
		a.review = reviewing{ask: yes.String() != "true" && a.isWatched(), dryRun: dryRun, confirmed: c.Flags().Changed("confirm")}
		err := run(c, args)
		r := a.review.result
		if r == nil {
			return cmp.Or(a.review.stopped, err)
		}
		if a.result = r; a.format == formatJSON {
			return nil
		}
		if printReview(a.out, *r); !r.Asks() {
			fmt.Fprintln(a.out, "Nobody would gain access, no known program would stop, and no key would lose a copy.")
		} else if r.Loss != "" {
			fmt.Fprintf(a.out, "Without a terminal, this needs --accept-loss %s.\n", printable(r.Loss))
		}
		return a.say(nil, "Nothing was changed.")
	}
}

// lastingRefusals of a dry run let the real call follow, so that the node records its refusal. An older node answers NotFound, and acts.
var lastingRefusals = []api.Code{api.Denied, api.NotFound, api.Conflict, api.Invalid}

// reviewCall is the api.Reviewer of all commands.
func (a *app) reviewCall(o *api.Operation, dryRun func(alsoOn []string) (review.Review, error)) (loss string, err error) {
	v := &a.review
	switch {
	case o.Method == http.MethodGet:
		return "", nil
	case v.stopped != nil:
		return "", v.stopped
	case v.dryRun && !o.DryRun:
		return "", errors.New("nothing was changed: with these arguments, the command has no dry run")
	case !v.dryRun && !v.ask:
		return "", nil
	}
	var r review.Review
	if o.DryRun {
		r, err = dryRun(v.nodes)
	}
	switch {
	case err != nil && (v.dryRun || !slices.Contains(lastingRefusals, api.CodeOf(err))):
		return "", err
	case v.dryRun:
		v.result, v.stopped = &r, errDryRun
	case v.question != "", r.Asks(review.Keys, review.Final), r.Asks() && !v.confirmed:
		r, v.stopped = a.confirmReview(r, dryRun)
	}
	v.ask = r.Action == "" || len(v.nodes) == 0 // one review covers all nodes
	return r.Loss, v.stopped
}

// confirmReview asks until the consequences are the same after the answer as before it, and returns those.
func (a *app) confirmReview(r review.Review, dryRun func([]string) (review.Review, error)) (review.Review, error) {
	v := &a.review
	question := "Continue?"
	if len(v.nodes) > 1 {
		question = "Continue on " + text.And(v.nodes) + "?"
	}
	question, v.question = cmp.Or(v.question, question), ""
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
		fmt.Fprintf(to, "Warning: %s\n\n", printable(r.Warning))
	}
	for _, section := range r.Sections() {
		fmt.Fprintf(to, "%s:\n", section.Title)
		for _, line := range section.Lines {
			fmt.Fprintf(to, "  %s\n    %s\n", printable(line.Who), printable(line.How))
		}
		fmt.Fprintln(to)
	}
}
