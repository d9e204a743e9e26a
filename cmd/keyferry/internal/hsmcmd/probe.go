package hsmcmd

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/hsms/rehearsal"
	"github.com/spf13/cobra"
)

// A ProbeReport is the output of "keyferry hsm probe".
type ProbeReport struct {
	Keyferry string    `json:"keyferry"` // version
	Time     time.Time `json:"time"`
	hsm.Probe
	Steps []rehearsal.Step `json:"steps,omitempty"` // with --try
}

func hsmProbe(a *base.App) *cobra.Command {
	var try tryFlags
	var initArgs string
	c := &cobra.Command{
		Use:   "probe LIBRARY",
		Short: "Check what Keyferry can do with a PKCS#11 module",
		Long: `Check what Keyferry can do with a PKCS#11 module: what works, what has to be switched on, and what that costs. LIBRARY is the
module's path. The module gets the environment of this command, such as ChrystokiConfigurationPath.

No daemon is needed. Without --try, the command logs in to no token and changes nothing.

--try TOKEN logs in to that token and tests the work of a node there.
It creates an EC and an RSA key with certificates, copies, backs up, destroys and restores them, and signs with them.
It also tests a key domain, which usually needs --so-pin. Each step gets a line, with the cause and a remedy if it fails.
The test removes its objects, also after Ctrl-C, and changes no others. A SmartCard-HSM is tested under its DKEK. On devices whose keys
Keyferry cannot copy, such as a TPM, the test creates no keys.

Keys are copied to and from the token that --with names, or else a temporary SoftHSM token, if SoftHSM is installed. The command asks for
the authentication code (user PIN) of each token that you name, then for the SO PIN with --so-pin, and tries each once.

The report has no serial numbers, labels, paths or codes, so you can send it to others.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := try.check(c); err != nil {
				return err
			}

			if c.Flags().Changed("check") && try.token == "" {
				return base.UsageError("--check needs --try TOKEN")
			}

			path, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}

			cfg := hsm.Config{Name: filepath.Base(path), Path: path, InitArgs: initArgs}
			m := hsm.Start(cfg)
			r := ProbeReport{Keyferry: a.Version, Time: time.Now().UTC().Truncate(time.Second)}
			r.Probe, err = m.Probe(c.Context())
			m.Close()
			if err != nil {
				return err
			}

			if try.token != "" {
				var report rehearsal.Report
				if report, err = rehearse(c.Context(), a, cfg, try); report.Steps == nil {
					return err
				}
				report.AddTo(&r.Probe)
				r.Steps = report.Steps
			}

			if err := cmp.Or(a.Print(r, r.table), err); err != nil {
				return err
			}
			return r.failedSteps(a, c)
		},
	}

	try.register(c)
	c.Flags().StringVar(&initArgs, "init-args", "", "`text` for C_Initialize, which NSS needs")
	return base.AddCheckFlag(c, "a step of --try has failed")
}

// failedSteps returns a finding if a step of the rehearsal has failed that is not optional.
func (r ProbeReport) failedSteps(a *base.App, c *cobra.Command) error {
	failed := slices.DeleteFunc(slices.Clone(r.Steps), func(s rehearsal.Step) bool { return s.Answer != hsm.Fails || s.Optional })
	if len(failed) == 0 {
		return nil
	}
	if len(failed) == 1 && failed[0].What == rehearsal.DomainStep {
		return a.Found(c, "only the step %q has failed, which matters only for slots with a key domain", failed[0].What)
	}
	return a.Found(c, "the test has failed in %d of %s, first in %q", len(failed), base.Count(len(r.Steps), "step"), failed[0].What)
}

func (r ProbeReport) table(row func(...any)) {
	row("Keyferry", r.Keyferry+", "+r.Time.Format(time.RFC3339))
	row("Module", fmt.Sprintf("%s %s, by %s (PKCS#11 %s)", r.Description, r.Version, r.Manufacturer, r.Cryptoki))
	switch {
	case r.Maker == nil:
		row("HSM", "Keyferry does not know it: send this report with -o json to the project")
	case r.Proxy:
		row("HSM", r.Maker.Name+", behind a proxy, which may not forward all calls")
	case r.Maker.Measured:
		row("HSM", r.Maker.Name+": Keyferry is tested with it")
		row("Source", r.Source)
	default:
		row("HSM", r.Maker.Name+": known from its documentation, not tested")
		row("Source", r.Source)
	}

	for _, t := range r.Tokens {
		row("Token", describeToken(t))
	}

	if len(r.Missing) > 0 {
		row("Missing", strings.Join(r.Missing, ", "))
	}

	row("")
	for _, f := range r.Findings {
		row(f.What+":", strings.TrimSuffix(f.Answer+": "+f.Why, ": "))
	}

	for _, t := range r.Tried {
		row("Test: "+t.Name+":", base.AbilityWord(t))
	}

	if r.Proxy {
		row("About proxies:", "docs/reference/proxies.md")
	}

	if r.Maker != nil {
		if r.Maker.Code != "" {
			row("Authentication codes:", r.Maker.Code)
		}
		row("Set it up:", "docs/reference/which-hsms.md#"+r.Maker.Guide)
	}

	for i, s := range r.Steps {
		if i == 0 {
			row("")
		}
		result := s.Result()
		if same := slices.IndexFunc(r.Steps, func(o rehearsal.Step) bool { return o.Result() == result }); same < i && s.Answer != hsm.Works {
			result = fmt.Sprintf("%s: See step %d.", s.Answer, same+1)
		}

		what := s.What
		if s.Optional {
			what += " (optional)"
		}
		row(fmt.Sprintf("%2d. %s:", i+1, what), result)
	}
}

// describeToken describes a token, or an empty slot, without its names.
func describeToken(t hsm.ProbedToken) string {
	if t.Empty {
		return "none yet: an empty slot"
	}

	parts := []string{strings.TrimSpace(t.Model + ", firmware " + t.Firmware)}
	if t.MaxCode > 0 {
		parts = append(parts, fmt.Sprintf("authentication codes of %d to %d bytes", t.MinCode, t.MaxCode))
	}

	for _, p := range []struct {
		is   bool
		text string
	}{
		{!t.CodeSet, "no authentication code yet"}, {t.CodeToChange, "its initial authentication code has to be changed"},
		{t.CodeLocked, "locked after wrong codes"},
		{t.SerialShared, "no serial number of its own"},
	} {
		if p.is {
			parts = append(parts, p.text)
		}
	}

	return strings.Join(parts, ", ")
}
