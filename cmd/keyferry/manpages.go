//go:build manpages

package main

import (
	"regexp"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// The build tag keeps the generator out of the program that is shipped.
func init() { buildCommands = append(buildCommands, manCommand) }

func manCommand() *cobra.Command {
	return &cobra.Command{Use: "man DIRECTORY", Hidden: true, Args: cobra.ExactArgs(1), RunE: func(c *cobra.Command, args []string) error {
		root := c.Root()
		root.DisableAutoGenTag = true
		fenceTables(root)
		return doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "Keyferry", Manual: "Keyferry Manual"}, args[0])
	}}
}

var indentedLines = regexp.MustCompile(`(?m)(^  .*\n?)+`)

// fenceTables preserves the indented lines of help texts, which the generator would reflow as Markdown.
func fenceTables(c *cobra.Command) {
	c.Long = indentedLines.ReplaceAllString(c.Long+"\n", "\n```\n${0}```\n\n")
	for _, sub := range c.Commands() {
		fenceTables(sub)
	}
}
