package main

import (
	"errors"
	"slices"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/spf13/cobra"
)

func (a *app) alertsCommand() *cobra.Command {
	var check bool
	c := &cobra.Command{
		Use:   "alerts",
		Short: "List the problems of all nodes, and what to do about them",
		Long: `List the problems, warnings and notes of all nodes that are online, the most urgent first. An alert
ends automatically when its cause is gone.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			list, err := api.ListAlerts.Call(c.Context(), a.client(), api.None{})
			if err := a.show(list, err, func(row func(...any)) { alertRows(list, row) }); err != nil {
				return err
			}
			if check && slices.ContainsFunc(list, needsAttention) {
				return &exitError{exitNo, errors.New("the cluster has a problem or a warning")}
			}
			return nil
		},
	}
	c.Flags().BoolVar(&check, "check", false, "exit with status 3 if there is a problem or a warning")
	addVerb(c, "list", c.Short)
	return c
}

func needsAttention(p situation.Problem) bool { return p.Severity != situation.Info }

func alertRows(list []situation.Problem, row func(...any)) {
	if len(list) == 0 {
		row("No alerts.")
	}
	var first situation.Problem // of the alert
	for _, p := range list {
		if p.PartOf == "" || p.PartOf != first.ID {
			first = p
			printParagraph("", severityWord(p)+": "+p.Text, row)
		} else if p.Severity == first.Severity {
			printParagraph("    ", "Also: "+p.Text, row)
		} else {
			printParagraph("    ", severityWord(p)+": "+p.Text, row)
		}
		if p == first || needsAttention(p) {
			printParagraph("    ", p.Remedy, row)
		}
	}
}
