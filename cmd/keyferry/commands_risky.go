package main

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// addReviews gives a review to the commands that risky operations name.
func addReviews(a *base.App, root *cobra.Command) {
	var paths []string
	for _, o := range api.Operations() {
		paths = append(paths, o.Risky...)
	}

	slices.Sort(paths)
	for _, path := range slices.Compact(paths) {
		c := root
		for name := range strings.FieldsSeq(path) {
			c = subcommand(c, name)
		}
		a.AddReview(c)
	}
}
