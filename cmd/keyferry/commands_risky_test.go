package main

import (
	"io"
	"testing"

	"github.com/spf13/cobra"
)

// An earlier name of a command is a command of its own, and must not be a way around the review.
func TestEachNameOfARiskyCommandIsReviewed(t *testing.T) {
	first := map[string]*cobra.Command{} // by summary
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		twin := first[c.Short]
		if twin == nil {
			first[c.Short] = c
		} else if (twin.Flag("dry-run") == nil) != (c.Flag("dry-run") == nil) {
			t.Errorf("only one of %q and %q has a review", twin.CommandPath(), c.CommandPath())
		}

		for _, sub := range c.Commands() {
			visit(sub)
		}
	}

	visit(newApp(nil, io.Discard, io.Discard).root())
}
