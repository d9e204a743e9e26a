// This file lets a command that creates something be repeated, also on all nodes at once. The command first looks for the object, and looks
// again if the cluster refuses to create it: another node may have been faster. So the cluster decides, and exactly one command reports a
// change.

package base

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/spf13/cobra"
)

// IfNotExistsFlag is the flag with which an equal existing object is a success.
const IfNotExistsFlag = "if-not-exists"

const (
	// awaitOthers limits the wait for another node that creates or sends the object. Small HSMs take minutes for an RSA key.
	awaitOthers = 5 * time.Minute
	// awaitState limits the wait for an object that the cluster has, and this node does not know yet.
	awaitState = 2 * time.Second
)

// An Existing is an object that has the name of the one that a command would create.
type Existing struct {
	What        string   // such as `the account "anna"`
	Value       any      // as the verb "show" or "list" has it in JSON
	Differences []string // from the object that the command would create
	Arriving    bool     // it is on its way to this node, so later commands may not find it yet
	Note        string   // a sentence, such as on what was not compared

	// Input reads the secrets that creating the object would read. Later commands of a script then get the same lines as in its first run.
	Input func()
}

// Skipping returns an Existing.Input that reads secrets, and drops them. A script that knows the object to exist need not supply them.
func (a *App) Skipping(prompts ...string) func() {
	return func() {
		read, _ := a.Secrets(prompts...)
		for _, secret := range read {
			clear(secret)
		}
	}
}

// Differs records a difference.
func (e *Existing) Differs(format string, args ...any) {
	e.Differences = append(e.Differences, fmt.Sprintf(format, args...))
}

// Compare records a difference if a setting has another value than the wanted one.
func Compare[T comparable](e *Existing, setting string, has, wanted T) {
	if has != wanted {
		e.Differs("%s is %s instead of %s", setting, valueWords(has), valueWords(wanted))
	}
}

// CompareGiven is Compare for a setting without a fixed default. The zero value matches any.
func CompareGiven[T comparable](e *Existing, setting string, has, wanted T) {
	var none T
	if wanted != none {
		Compare(e, setting, has, wanted)
	}
}

// CompareSets is Compare for a list whose order does not matter.
func CompareSets(e *Existing, setting string, has, wanted []string) {
	joined := func(list []string) string {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(list))), ", ")
	}
	Compare(e, setting, joined(has), joined(wanted))
}

func valueWords(value any) string {
	switch value {
	case "":
		return "empty"
	case true:
		return "on"
	case false:
		return "off"
	}
	return fmt.Sprintf("%q", fmt.Sprint(value))
}

// An Ensured is the JSON of a command with --if-not-exists.
type Ensured struct {
	Changed bool `json:"changed"`
	Result  any  `json:"result,omitempty"` // as without the flag, or else the existing object
}

// A FindFunc returns the object that has the name of the one that a command would create, or nil.
type FindFunc = func(c *cobra.Command, args []string) (*Existing, error)

// IfNotExists gives a command the flag --if-not-exists.
func (a *App) IfNotExists(c *cobra.Command, find FindFunc) *cobra.Command {
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.Ensure(c, func() (*Existing, error) { return find(c, args) }, func() error { return run(c, args) })
	}
	return AddIfNotExistsFlag(c)
}

// AddIfNotExistsFlag adds --if-not-exists to a command that calls Ensure itself.
func AddIfNotExistsFlag(c *cobra.Command) *cobra.Command {
	c.Flags().Bool(IfNotExistsFlag, false, "if the object exists already, change nothing: succeed if it has these settings, and fail otherwise")
	if c.Flags().Lookup("replace") != nil {
		c.MarkFlagsMutuallyExclusive(IfNotExistsFlag, "replace")
	}
	return c
}

// OnlyIfNew reports whether --if-not-exists was given.
func OnlyIfNew(c *cobra.Command) bool { return isSet(c, IfNotExistsFlag) }

func isSet(c *cobra.Command, flag string) bool {
	set, _ := c.Flags().GetBool(flag) // false for a command without the flag
	return set
}

// Ensure calls create. With --if-not-exists, it does so only if find returns no object, and says whether anything has changed.
func (a *App) Ensure(c *cobra.Command, find func() (*Existing, error), create func() error) error {
	if !OnlyIfNew(c) {
		return create()
	}
	if a.entered == nil { // a further attempt needs the same secrets
		defer a.keepSecrets()()
	}
	c.SetContext(api.RequestOnce(c.Context()))

	var refusal error // of the last attempt
	began := time.Now()
	refused := began
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, 5*time.Second) {
		found, err := find()
		patient := time.Since(began) < awaitOthers
		switch {
		case err != nil:
			return errors.Join(refusal, err)
		case found != nil && !(found.Arriving && patient):
			if found.Input != nil && !a.IsTerminal() {
				found.Input()
			}
			return a.reportExisting(found)
		case found != nil: // wait until it is here
		case refusal == nil, mayPass(refusal) && patient:
			refusal = create()
			refused = time.Now()
			if refusal == nil {
				return a.reportCreated(c)
			}
			if !mayBeRace(refusal) {
				return refusal
			}
		case api.CodeOf(refusal) != api.Conflict, time.Since(refused) > awaitState:
			return refusal
		}

		if err := retry.Sleep(c.Context(), pause); err != nil {
			return errors.Join(refusal, err)
		}
	}
}

// mayBeRace reports whether an error can mean that another command has created the object, or is doing so.
func mayBeRace(err error) bool {
	return mayPass(err) || slices.Contains([]api.Code{api.Conflict, api.Refused, api.Invalid}, api.CodeOf(err))
}

// mayPass reports whether nothing was done because of a change by another command, so that a further attempt may succeed.
func mayPass(err error) bool { return api.CodeOf(err) == api.Changed }

func (a *App) reportCreated(c *cobra.Command) error {
	if isSet(c, "dry-run") {
		return nil
	}
	a.Result = Ensured{Changed: true, Result: a.Result}
	a.Note("Changed: it did not exist, and was created.")
	return nil
}

func (a *App) reportExisting(e *Existing) error {
	if err := e.Mismatch(); err != nil {
		return err
	}
	a.Result = Ensured{Result: e.Value}
	a.Note(strings.TrimSpace("Unchanged: " + e.What + " exists already. " + e.Note))
	return nil
}

// Mismatch returns an error that names the differences, or nil if there are none.
func (e *Existing) Mismatch() error {
	if len(e.Differences) == 0 {
		return nil
	}
	return errors.New(Printable(fmt.Sprintf("nothing was changed: %s exists already, but %s", e.What, strings.Join(e.Differences, "; "))))
}

// CompareDays records a difference if a credential was not created for the number of days in --days, if that was given. The days count
// from the request, which may have waited for approval.
func CompareDays(e *Existing, c *cobra.Command, created, expires time.Time) {
	const longestApproval = 3 // days

	wanted, _ := c.Flags().GetInt("days")
	has := int(expires.Sub(created).Round(24*time.Hour) / (24 * time.Hour))
	if c.Flags().Changed("days") && (has > wanted || has < wanted-longestApproval) {
		Compare(e, "--days", has, wanted)
	}
}
