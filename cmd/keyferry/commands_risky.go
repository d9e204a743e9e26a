package main

import (
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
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

func addReviews(a *base.App, root *cobra.Command) {
	for _, path := range riskyCommands {
		c := root
		for name := range strings.FieldsSeq(path) {
			c = subcommand(c, name)
		}
		a.AddReview(c)
	}
}
