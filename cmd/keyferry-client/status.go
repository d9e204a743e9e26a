package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/internal/p11client/agent"
	"github.com/keyferry/keyferry/internal/sys/text"
	"github.com/spf13/cobra"
)

func statusCommand() *cobra.Command {
	var dir, socket, pinFile string
	var check agent.Check
	var asJSON bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Say whether programs can sign, and what to do if not",
		Long: `Checks the enrollment, the agent, each node and the keys. Run it as the user of
the program. With --sign, it also asks for the PIN, and makes and verifies a
signature of a test text.

It lists the latest requests that have failed, with their reasons. Calls that
the agent has refused itself are shown only to their user and to root.

The exit status is 1 if something keeps programs from signing, and 0 otherwise,
also with warnings.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			var pin, padded string
			var err error
			if pinFile != "" || check.Sign != "" {
				if pin, padded, err = readPIN(c, cmp.Or(pinFile, "-")); err != nil {
					return err
				}
				if len(pin) > agent.MaxPIN {
					return fmt.Errorf("this is not a PIN: it has more than %d bytes", agent.MaxPIN)
				}
				check.PIN = []byte(pin)
			}
			r := agent.Status(c.Context(), dir, socket, check)
			if padded != pin && len(padded) <= agent.MaxPIN && r.PINRefused() {
				check.PIN = []byte(padded)
				r = agent.Status(c.Context(), dir, socket, check)
			}
			if socket == agent.DefaultSocket {
				options, _ := os.ReadFile(optionsFile) // only the package has it
				r.Warnings = append(r.Warnings, checkOptions(options)...)
			}
			if asJSON {
				err = printJSON(c.OutOrStdout(), r)
			} else {
				err = printReport(c.OutOrStdout(), r, check.Sign)
			}
			if err == nil && len(r.Problems) > 0 {
				return errReported
			}
			return err
		},
	}
	dirFlag(c, &dir)
	socketFlag(c, &socket)
	c.Flags().StringVar(&check.Sign, "sign", "", "make a test signature with the `key` that has this label or fingerprint")
	c.Flags().StringVar(&pinFile, "pin-file", "", "check the PIN in a `file`; - is the terminal or standard input")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

const optionsFile = "/etc/default/keyferry-client"

var optionsLine = regexp.MustCompile(`(?m)^[ \t]*OPTIONS[ \t]*=`)

// checkOptions warns of options that systemd drops silently. They may be the ones that restrict the agent.
func checkOptions(file []byte) []agent.Finding {
	if len(optionsLine.FindAll(file, -1)) < 2 {
		return nil
	}
	return []agent.Finding{{Code: "options_ignored", Message: optionsFile + " sets OPTIONS more than once, and only the last line counts. " +
		`Put all options on one line, and run "sudo systemctl restart keyferry-client".`}}
}

// callers describes who may use the agent.
func callers(c agent.Callers) string {
	if c.All {
		return "all users of this machine"
	}
	names := append([]string{"root"}, c.Users...)
	for _, group := range c.Groups {
		names = append(names, "the group "+group)
	}
	return some(names, len(names))
}

const keysShown = 5

func printReport(out io.Writer, r agent.Report, signed string) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	switch {
	case len(r.Problems) > 0:
		fmt.Fprintln(w, "Cannot sign:")
	case r.Works:
		fmt.Fprintf(w, "Signing works: a test signature with %q was made and verified.\n", signed)
	case len(r.Keys) == 0:
		fmt.Fprintln(w, "The slot can be reached. No signature was tried.")
	default:
		fmt.Fprintln(w, `The slot can be reached. No signature was tried: run "keyferry-client status --sign KEY" for that.`)
	}
	for i, f := range r.Problems {
		fmt.Fprintf(w, "%d. %s\n", i+1, printable(f.Message))
	}
	for _, f := range r.Warnings {
		fmt.Fprintf(w, "Warning: %s\n", printable(f.Message))
	}
	if r.Client != "" {
		fmt.Fprintf(w, "\nClient:\t%s of the cluster %s\nModule:\t%s\nToken:\t%s\n", printable(r.Client), printable(r.Cluster), modulePath(), printable(r.Token))
		fmt.Fprintf(w, "Rights:\t%s\n", cmp.Or(some(r.Rights, len(r.Rights)), "none"))
		if r.Serves != nil {
			fmt.Fprintf(w, "Serves:\t%s\n", callers(*r.Serves))
		}
		if len(r.Keys) > 0 {
			fmt.Fprintf(w, "Keys:\t%s\n", some(r.Keys, keysShown))
		}
		if r.PINAccepted {
			fmt.Fprintln(w, "PIN:\taccepted")
		}
		if !r.Expires.IsZero() {
			fmt.Fprintf(w, "Expires:\t%s\n", r.Expires.Format(time.DateOnly))
		}
		fmt.Fprintf(w, "Certificate:\tvalid until %s, renewed automatically\n", r.CertificateExpires.Format(time.DateOnly))
		fmt.Fprintln(w, "\nNODE\tADDRESS\tSTATE")
	}
	for _, n := range r.Nodes {
		fmt.Fprintf(w, "%s\t%s\t%s\n", printable(n.Name), printable(n.Address), strings.ReplaceAll(n.State, "_", " "))
	}
	if len(r.Failures) > 0 {
		fmt.Fprintln(w, "\nThe latest requests that have failed:\nTIME\tCOUNT\tUID\tREQUEST\tREASON")
	}
	for _, f := range r.Failures {
		fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\n", f.Time.Local().Format(time.DateTime), f.Count, f.User, printable(f.Operation), printable(f.Message))
	}
	return w.Flush()
}

func some[T ~string](items []T, limit int) string {
	var names []string
	for _, item := range items {
		names = append(names, printable(string(item)))
	}
	return text.Some(names, limit)
}

// printable keeps labels, which other programs choose, from controlling the terminal.
func printable(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) || r == unicode.ReplacementChar }) {
		return strconv.Quote(text)
	}
	return text
}
