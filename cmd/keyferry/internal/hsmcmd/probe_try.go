package hsmcmd

import (
	"cmp"
	"context"
	"fmt"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/hsms/rehearsal"
	"github.com/spf13/cobra"
)

// "keyferry hsm probe --try" runs a rehearsal: it does the work of a node on a token, without a daemon (see package rehearsal). This file
// finds the tokens, and logs in to them.

// tryFlags are the flags of "keyferry hsm probe --try".
type tryFlags struct {
	token, second     string
	module, initArgs  string // of the second token
	env               []string
	officer, notEmpty bool
}

func (f *tryFlags) register(c *cobra.Command) {
	c.Flags().StringVar(&f.token, "try", "", "activate the empty `token` with this label or serial number, and test there")
	c.Flags().StringVar(&f.second, "with", "", "copy keys to and from the `token` with this label or serial number")
	c.Flags().StringVar(&f.module, "with-module", "", "the `library` of the second token, if it has another one")
	c.Flags().StringArrayVar(&f.env, "with-env", nil, "set `NAME=VALUE` for the module of the second token, as for its configuration file; repeatable")
	c.Flags().StringVar(&f.initArgs, "with-init-args", "", "`text` for C_Initialize of the second token's module")
	c.Flags().BoolVar(&f.officer, "so-pin", false, "ask for the token's SO PIN, which a key domain needs")
	c.Flags().BoolVar(&f.notEmpty, "not-empty", false, "also test on tokens that have keys; those are not changed")
}

func (f tryFlags) check(c *cobra.Command) error {
	for _, flag := range []string{"with", "so-pin", "not-empty", "with-module", "with-env", "with-init-args"} {
		switch {
		case !c.Flags().Changed(flag):
		case f.token == "":
			return base.UsageError("--%s needs --try TOKEN", flag)
		case f.second == "" && strings.HasPrefix(flag, "with"):
			return base.UsageError("name the second token: --with TOKEN")
		}
	}

	for _, setting := range f.env {
		if strings.Index(setting, "=") < 1 {
			return base.UsageError("--with-env takes NAME=VALUE")
		}
	}
	return nil
}

// secondConfig returns how to start the module of the second token, and whether that is the module of the first.
func (f tryFlags) secondConfig(first hsm.Config) (cfg hsm.Config, same bool, err error) {
	path, err := filepath.Abs(cmp.Or(f.module, first.Path))
	cfg = hsm.Config{Name: filepath.Base(path), Path: path, InitArgs: f.initArgs, Env: map[string]string{}}
	if path == first.Path {
		cfg.InitArgs = cmp.Or(f.initArgs, first.InitArgs)
	}
	for _, setting := range f.env {
		name, value, _ := strings.Cut(setting, "=")
		cfg.Env[name] = value
	}
	return cfg, path == first.Path && cfg.InitArgs == first.InitArgs && len(f.env) == 0, err
}

// startToken finds the token with a label or serial number, and then restarts its module for the rehearsal, which needs the serial number.
func startToken(ctx context.Context, cfg hsm.Config, name string) (t *hsm.Token, stop func(), err error) {
	if err := base.RefuseRoot(cfg); err != nil {
		return nil, nil, err
	}

	m := hsm.Start(cfg)
	t, err = tokenNamed(ctx, m, name)
	m.Close()
	if err != nil {
		return nil, nil, err
	}
	if m, stop, err = rehearsal.Start(cfg, t.Serial); err != nil {
		return nil, nil, err
	}
	return m.Token(t.Serial), stop, nil
}

// startSecond shares the module of the first token where it can, because some devices admit only one process.
func (f tryFlags) startSecond(ctx context.Context, cfg hsm.Config, first *hsm.Token) (t *hsm.Token, stop func(), err error) {
	cfg, same, err := f.secondConfig(cfg)
	if err != nil {
		return nil, nil, err
	}
	if !same {
		return startToken(ctx, cfg, f.second)
	}
	if t, err = tokenNamed(ctx, first.Module(), f.second); err == nil && t.Serial == first.Serial {
		err = base.UsageError("it names the same token as --try: leave it out, or reach another token by --with-module or --with-env")
	}
	return t, func() {}, err
}

// rehearse opens the tokens, and runs the rehearsal. It asks for no code before it has found both.
func rehearse(ctx context.Context, a *base.App, cfg hsm.Config, f tryFlags) (none rehearsal.Report, err error) {
	first, stop, err := startToken(ctx, cfg, f.token)
	if err != nil {
		return none, err
	}
	defer stop()

	plan := rehearsal.Plan{Token: first, SoftHSM: rehearsal.FindSoftHSM(), NotEmpty: f.notEmpty}
	tokens := []*hsm.Token{first}
	prompts := []string{"Authentication code of token " + f.token}
	if f.second != "" {
		if plan.Second, stop, err = f.startSecond(ctx, cfg, first); err != nil {
			return none, fmt.Errorf("--with: %w", err)
		}
		defer stop()
		tokens = append(tokens, plan.Second)
		prompts = append(prompts, "Authentication code of the second token, "+f.second)
	}

	for i, t := range tokens {
		code, err := a.ReadSecret(prompts[i])
		if maker := t.Profile().Maker; err == nil && !maker.Takes(code) {
			err = &hsm.Error{Code: hsm.CodeForm, Advice: strings.TrimSuffix(maker.Code, ".")}
		}
		if err == nil {
			err = t.Login(ctx, code, false)
		}
		clear(code)
		if err != nil {
			return none, err
		}
		defer t.Logout(context.WithoutCancel(ctx))
	}

	if f.officer {
		if plan.Officer, err = a.ReadSecret("SO PIN of token " + f.token); err != nil {
			return none, err
		}
		if len(plan.Officer) == 0 {
			return none, base.UsageError("the SO PIN is empty: enter it, or leave --so-pin out")
		}
		defer clear(plan.Officer)
	}

	ctx, stop = signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	// Announce the interrupt only on a terminal. Ctrl-C also ends the reader of a pipe, and writing to that pipe would end this program before
	// it has removed its test objects.
	if a.Progress != nil {
		defer context.AfterFunc(ctx, func() { fmt.Fprintln(a.Err, "Finishing this step, and removing the test objects.") })()
		ctx = progress.With(ctx, a.Progress.Show)
	}
	return rehearsal.Run(ctx, plan)
}

// tokenNamed finds a token by its label or serial number.
func tokenNamed(ctx context.Context, m *hsm.Module, name string) (*hsm.Token, error) {
	info, err := m.Info(ctx)
	if err != nil {
		return nil, err
	}

	var named []hsm.TokenInfo
	var all []string
	for _, t := range info.Tokens {
		if !t.Initialized {
			continue
		}
		all = append(all, fmt.Sprintf("%q (%s)", t.Label, base.Printable(t.Serial)))
		if t.Label == name || t.Serial == name {
			named = append(named, t)
		}
	}

	switch {
	case len(all) == 0:
		return nil, fmt.Errorf("the module shows no token, so none is called %q: check its configuration, and that the device is connected", name)
	case len(named) == 0:
		return nil, fmt.Errorf("the module shows no token with the label or serial number %q, only %s", name, text.And(all))
	case len(named) > 1:
		return nil, fmt.Errorf("%d tokens are called %q: name one by its serial number. The module shows %s", len(named), name, text.And(all))
	case named[0].CodeToChange:
		return nil, fmt.Errorf("the initial authentication code of token %q has to be changed before anything else works: "+
			"change it with the HSM's own tool", name)
	}

	return m.Token(named[0].Serial), nil
}
