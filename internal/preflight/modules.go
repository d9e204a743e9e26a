package preflight

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/config"
	"github.com/keyferry/keyferry/node/libraries"
)

func (c *checker) modules(ctx context.Context) {
	for _, m := range c.cfg.Modules {
		c.module(ctx, m)
	}
	for _, l := range c.cfg.Libraries {
		subject := "library " + l.Name
		if !c.passes(subject, c.readable(l.Path)) {
			continue
		}
		if problem := libraries.Find([]libraries.Listed{libraries.Listed(l)}, 0)[0].Problem; problem != "" {
			c.add(subject, Failed, problem, "")
		} else {
			c.ok(subject, "%s can be read, and only root can change it", l.Path)
		}
	}
}

// module loads a library in a worker and lists its tokens.
func (c *checker) module(ctx context.Context, m config.Module) {
	subject := "module " + m.Name
	cfg := hsm.Config{Name: m.Name, Path: m.Path, Env: m.Env, InitArgs: m.InitArgs}
	if missing(m.Path) {
		c.add(subject, Failed, m.Path+" does not exist", "install the client software of the HSM; \"keyferry configure\" lists the installed modules")
		return
	}
	if !c.passes(subject, c.readable(m.Path)) || !c.passes(subject, c.tokenFiles(cfg)) {
		return
	}
	if c.Daemon.Silent || slices.Contains(c.Daemon.Cards, m.Name) {
		c.add(subject, Unchecked, "not loaded beside the running daemon: a second process can end the login to a smart card", "see \"keyferry hsm\"")
		return
	}
	module := hsm.Start(cfg)
	defer module.Close()
	info, err := module.Info(ctx)
	if err != nil {
		c.add(subject, Failed, err.Error(), fmt.Sprintf("check the module's path and env, and that user %s can use the HSM's device, files and service; vendors often have a group for that", c.Account.User))
		return
	}
	if len(info.Tokens) == 0 {
		c.add(subject, Failed, info.Description+" loads, but shows no token and no empty slot",
			fmt.Sprintf("connect the HSM or assign a partition, and check that user %s can use it", c.Account.User))
		return
	}
	tokens := 0
	for _, t := range info.Tokens {
		if t.Initialized {
			tokens++
		}
	}
	c.ok(subject, "%s %s loads; tokens: %d, empty slots: %d", info.Description, info.Version, tokens, len(info.Tokens)-tokens)
}

// tokenFiles checks the files of a module that is software. Such a module skips a token that it cannot read, or fails without a reason.
func (c *checker) tokenFiles(m hsm.Config) error {
	dir := m.Folder()
	if config.ModuleName(m.Path) == "softhsm" {
		conf := cmp.Or(m.Env["SOFTHSM2_CONF"], os.Getenv("SOFTHSM2_CONF"))
		if conf == "" && dir == "" && !missing(debianSoftHSM) {
			conf = debianSoftHSM
		}
		if conf != "" {
			if err := c.readable(conf); err != nil {
				return err
			}
		}
	}
	if dir == "" {
		return nil
	}
	if err := c.usable(dir, fillDir); err != nil {
		return err
	}
	return c.ownTree(dir)
}

const debianSoftHSM = "/etc/softhsm/softhsm2.conf"
