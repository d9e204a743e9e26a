package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/spf13/cobra"
)

// statusOptions holds the flags of "keyferry-client status".
type statusOptions struct {
	dir     string
	socket  string
	pinFile string
	slot    slotID
	check   agent.Check
	asJSON  bool
}

func statusCommand() *cobra.Command {
	var o statusOptions
	c := &cobra.Command{
		Use:   "status",
		Short: "Say whether programs can sign, and what to do if not",
		Long: `Checks the enrollment, the agent, each node and the keys. Run it as the user of
the program. With --sign, it also asks for the PIN, and makes and verifies a
signature of a test text. A client that may not sign decrypts or derives instead.

The command checks all slots of this machine, or only that of --slot-id. With --sign
or --pin-file, it checks only one slot, by default 0.

It lists the latest requests that have failed, with their reasons. Calls that the
agent has refused itself are shown only to the user who made them, and to root.

The exit status is 1 if something keeps programs from signing, and 0 otherwise,
also with warnings. Wrong usage gives 2.`,
		Example: "  keyferry-client status\n  keyferry-client status --sign www -o json",
		Args:    cobra.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return o.run(c) },
	}

	dirFlag(c, &o.dir)
	socketFlag(c, &o.socket)
	c.Flags().Var(&o.slot, "slot-id", "check only the slot with this `number`")
	c.Flags().StringVar(&o.check.Sign, "sign", "", "make a test signature with the `key` that has this label, ID or fingerprint")
	c.Flags().StringVar(&o.pinFile, "pin-file", "", "check the PIN in a `file`; - is the terminal or standard input")
	formatFlag(c, &o.asJSON)
	return c
}

func (o *statusOptions) run(c *cobra.Command) error {
	var pin, padded string
	var err error
	if o.pinFile != "" || o.check.Sign != "" {
		if pin, padded, err = readPIN(c, cmp.Or(o.pinFile, "-")); err != nil {
			return err
		}
		if len(pin) > agent.MaxPIN {
			return fmt.Errorf("this is not a PIN: it has more than %d bytes", agent.MaxPIN)
		}
		o.check.PIN = []byte(pin)
	}

	reports := o.checkSlots(c, pin, padded)
	if o.asJSON {
		first := reports[0]
		first.Others = reports[1:]
		err = printJSON(c.OutOrStdout(), first)
	} else {
		err = printReports(c.OutOrStdout(), reports, o.check.Sign)
	}
	if err == nil && slices.ContainsFunc(reports, func(r slotReport) bool { return len(r.Problems) > 0 }) {
		return errReported
	}
	return err
}

// checkSlots returns a report for each slot that the flags select, and at least one. padded is the PIN with the spaces around it.
func (o *statusOptions) checkSlots(c *cobra.Command, pin, padded string) []slotReport {
	check := o.check
	slots := []slotID{o.slot}
	if check.PIN == nil && !c.Flags().Changed("slot-id") { // a PIN belongs to one slot
		slots = append(slots, furtherSlots(o.socket)...)
	}

	var reports []slotReport
	for _, n := range slots {
		check.SlotID = int(n)
		r := agent.Status(c.Context(), n.dir(c, o.dir), n.path(o.socket), check)
		// Earlier versions took the spaces around a PIN for a part of it, so the client may have been enrolled with them.
		if padded != pin && len(padded) <= agent.MaxPIN && r.PINRefused() {
			check.PIN = []byte(padded)
			r = agent.Status(c.Context(), n.dir(c, o.dir), n.path(o.socket), check)
		}
		if n != 0 || len(slots) == 1 || !r.Unenrolled() { // a machine need not use slot 0
			reports = append(reports, newSlotReport(n, r, o.socket == agent.DefaultSocket))
		}
	}
	return reports
}

// A slotReport is the status of one slot. In JSON, the first one contains the others.
type slotReport struct {
	agent.Report
	SlotID slotID       `json:"slot_id"`
	Others []slotReport `json:"other_slots,omitempty"`
}

// newSlotReport completes an agent's report. packaged says whether the agent is the package's service.
func newSlotReport(n slotID, r agent.Report, packaged bool) slotReport {
	for _, path := range slices.Compact([]string{optionsFile, n.path(optionsFile)}) {
		if options, err := os.ReadFile(path); packaged && err == nil {
			r.Warnings = append(r.Warnings, checkOptions(n, path, options)...)
		}
	}
	return slotReport{Report: r, SlotID: n}
}

const optionsFile = "/etc/default/keyferry-client"

var optionsLine = regexp.MustCompile(`(?m)^[ \t]*OPTIONS[ \t]*=`)

// checkOptions warns of options that systemd drops silently. They may be the ones that restrict the agent.
func checkOptions(n slotID, path string, file []byte) []agent.Finding {
	if len(optionsLine.FindAll(file, -1)) < 2 {
		return nil
	}
	unit := "keyferry-client"
	if n != 0 {
		unit += "@" + n.String()
	}
	return []agent.Finding{{Code: "options_ignored", Message: path + " sets OPTIONS more than once, and only the last line counts. " +
		`Put all options on one line, and run "sudo systemctl restart ` + unit + `".`}}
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

func printReports(out io.Writer, reports []slotReport, signed string) error {
	for i, r := range reports {
		if i > 0 {
			fmt.Fprintln(out)
		}
		if len(reports) > 1 || r.SlotID != 0 {
			fmt.Fprintf(out, "== Slot ID %d ==\n", r.SlotID)
		}
		if err := printReport(out, r, signed); err != nil {
			return err
		}
	}
	return nil
}

func printReport(out io.Writer, r slotReport, signed string) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	printVerdict(w, r, signed)
	printFindings(w, r)
	if r.Client != "" {
		printClient(w, r)
		fmt.Fprintln(w, "\nNODE\tADDRESS\tSTATE")
	}

	for _, n := range r.Nodes {
		fmt.Fprintf(w, "%s\t%s\t%s\n", printable(n.Name), printable(n.Address), strings.ReplaceAll(n.State, "_", " "))
	}

	printDifferences(w, r)
	printFailures(w, r)
	return w.Flush()
}

// printVerdict prints the first line of a report, which says whether the slot works.
func printVerdict(w io.Writer, r slotReport, signed string) {
	switch {
	case r.Decryption && len(r.Problems) > 0:
		fmt.Fprintln(w, "Cannot decrypt:")
	case r.Decryption:
		fmt.Fprintf(w, "Decrypting works: %q has recovered a test secret. This client may not sign.\n", signed)
	case len(r.Problems) > 0:
		fmt.Fprintln(w, "Cannot sign:")
	case r.Works && r.Secret:
		fmt.Fprintf(w, "The key works: a node has used %q on a test message.\n", signed)
	case r.Works:
		fmt.Fprintf(w, "Signing works: a test signature with %q was made and verified.\n", signed)
	case len(r.Keys) == 0:
		fmt.Fprintln(w, "The slot can be reached. No signature was tried.")
	default:
		fmt.Fprintln(w, `The slot can be reached. No signature was tried: run "`+agent.Command("status", int(r.SlotID))+` --sign KEY" for that.`)
	}
}

// printFindings prints the problems and the warnings.
func printFindings(w io.Writer, r slotReport) {
	for i, f := range r.Problems {
		fmt.Fprintf(w, "%d. %s\n", i+1, printable(f.Message))
	}

	if r.SlotID != 0 && len(r.Problems)+len(r.Warnings) > 0 { // without the flag, a command would replace the enrollment of slot 0
		fmt.Fprintf(w, "Each command for this slot needs --slot-id %d.\n", r.SlotID)
	}

	for _, f := range r.Warnings {
		fmt.Fprintf(w, "Warning: %s\n", printable(f.Message))
	}
}

// printClient prints what the enrollment says about the client.
func printClient(w io.Writer, r slotReport) {
	fmt.Fprintf(w, "\nClient:\t%s of the cluster %s\n", printable(r.Client), printable(r.Cluster))
	fmt.Fprintf(w, "Module:\t%s\n", modulePath())
	fmt.Fprintf(w, "Token:\t%s\n", printable(r.Token))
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

	until := r.CertificateExpires.Format(time.DateOnly)
	if r.Replicas {
		fmt.Fprintf(w, "Credential:\tvalid until %s, shared by replicas\n", until)
	} else {
		fmt.Fprintf(w, "Certificate:\tvalid until %s, renewed automatically\n", until)
	}
}

// printDifferences prints the attributes that programs did not get. Objects that lack the same ones share a line.
func printDifferences(w io.Writer, r slotReport) {
	objects := map[string][]string{}
	for _, d := range r.Differences {
		objects[d.Attributes] = append(objects[d.Attributes], d.Object)
	}

	if len(objects) > 0 {
		fmt.Fprintln(w, "\nAttributes that programs have asked for, and did not get:")
	}

	for _, attributes := range slices.Sorted(maps.Keys(objects)) {
		fmt.Fprintf(w, "%s: %s\n", some(objects[attributes], keysShown), printable(attributes))
	}
}

func printFailures(w io.Writer, r slotReport) {
	if len(r.Failures) > 0 {
		fmt.Fprintln(w, "\nThe latest requests that have failed:\nTIME\tCOUNT\tUID\tREQUEST\tREASON")
	}

	for _, f := range r.Failures {
		fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\n", f.Time.Local().Format(time.DateTime), f.Count, f.User, printable(f.Operation), printable(f.Message))
	}
}

// some lists up to limit items, made safe for the terminal.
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
