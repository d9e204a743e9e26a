package preflight

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/slots/cardworker"
)

func (c *checker) modules(ctx context.Context) {
	if program, err := hsm.WorkerProgram(); err != nil {
		c.add("worker", Warning, fmt.Sprintf("modules run in %s, because %v", program, err),
			"install the keyferry-hsm-worker that came with this program beside it, with the same owner and the mode 755, and restart the daemon")
	} else {
		c.ok("worker", "modules run in %s", program)
	}

	for _, m := range c.cfg.Modules {
		c.module(ctx, m)
	}

	if name := c.member.Module; name != "" && !slices.ContainsFunc(c.cfg.Modules, func(m config.Module) bool { return m.Name == name }) {
		c.add("module "+name, Failed, "this node has its identity in that module, which is not in the configuration",
			fmt.Sprintf("add a [[module]] with name = %q", name))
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

func workerConfig(m config.Module) hsm.Config {
	return hsm.Config{Name: m.Name, Path: m.Path, Env: m.Env, InitArgs: m.InitArgs}
}

// module loads a library in a worker and lists its tokens.
func (c *checker) module(ctx context.Context, m config.Module) {
	subject := "module " + m.Name
	cfg := workerConfig(m)
	if missing(m.Path) {
		c.add(subject, Failed, m.Path+" does not exist", "install the client software of the HSM; \"keyferry configure\" lists the installed modules")
		return
	}
	if !c.passes(subject, c.readable(m.Path)) || !c.tokenFiles(subject, cfg) {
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
		c.add(subject, Failed, err.Error(), fmt.Sprintf("check the module's path and env, and that user %s can use the HSM's device, files and service; "+
			"vendors often have a group for that", c.Account.User))
		return
	}

	if hsm.ProfileOf(info).OnCard() {
		c.onCards = append(c.onCards, m.Name)
	}
	c.tokens(subject, m.Name == c.member.Module, info)
}

// tokens checks the tokens that a module lists. identity is true if the node's own token should be among them.
func (c *checker) tokens(subject string, identity bool, info hsm.Info) {
	product := info.Description
	if maker := hsm.MakerOf(info); maker != nil {
		product = maker.Name
	}

	product += ", version " + info.Version + ","
	own := func(t hsm.TokenInfo) bool {
		return slices.Contains([]string{t.Serial, t.Number, hsm.Address(t.Number, t.Label)}, c.member.Token)
	}

	remedy := fmt.Sprintf("check that the HSM is connected, that the module's env is right, and that user %s may use the HSM", c.Account.User)
	switch {
	case len(info.Tokens) == 0:
		c.add(subject, Failed, product+" loads, but shows no token and no empty slot", remedy)
	case identity && !slices.ContainsFunc(info.Tokens, own):
		c.add(subject, Failed, product+" loads, but does not show the token "+c.member.Token+" with this node's identity", remedy)
	default:
		empty := len(slices.DeleteFunc(slices.Clone(info.Tokens), func(t hsm.TokenInfo) bool { return t.Initialized }))
		c.ok(subject, "%s loads; tokens: %d, empty slots: %d", product, len(info.Tokens)-empty, empty)
	}
}

const debianSoftHSM = "/etc/softhsm/softhsm2.conf"

// tokenFiles reports whether a software module can use its files. If it cannot, SoftHSM fails without a reason, or hides a token.
func (c *checker) tokenFiles(subject string, m hsm.Config) bool {
	good := true
	dir := m.Folder()
	if config.ModuleName(m.Path) == "softhsm" {
		conf := cmp.Or(m.Env["SOFTHSM2_CONF"], os.Getenv("SOFTHSM2_CONF"))
		if conf == "" && dir == "" && !missing(debianSoftHSM) {
			conf = debianSoftHSM
		}
		good = conf == "" || c.passes(subject, c.readable(conf))
	}

	if dir == "" && !good {
		dir = c.TokenDirs[m.Name] // as determined by the caller, who may be root
	}
	if dir == "" || !c.passes(subject, c.writableDir(dir)) {
		return good && dir == ""
	}

	tokens, err := os.ReadDir(dir)
	good = c.passes(subject, err) && good
	for _, token := range tokens {
		path := filepath.Join(dir, token.Name())
		closed := firstInaccessible(path)
		if closed == "" {
			continue
		}

		if token.Type()&fs.ModeSymlink != 0 { // the daemon's user may have created it, and it can lead anywhere
			c.add(subject, Warning, fmt.Sprintf("%s is a link to something that user %s cannot read and write", path, c.Account.User),
				"remove the link, or check where it leads")
			continue
		}

		// The directory may be shared with programs of other users, so a token of another user is only a warning. A token that belongs
		// to root or to the daemon's user fails the check.
		result := Warning
		if info, err := os.Stat(path); err != nil || slices.Contains([]uint32{0, c.Account.UID}, info.Sys().(*syscall.Stat_t).Uid) {
			result = Failed
			good = false
		}
		c.add(subject, result, fmt.Sprintf("user %s cannot read and write %s, so the module hides that token or its keys", c.Account.User, closed),
			"if the token is for Keyferry: "+c.chownCommand(path))
	}

	return good
}

// cards loads the library for smart cards in a worker, and asks it for the readers.
func (c *checker) cards() {
	const subject = "cards"
	cfg := c.cfg.Cards
	switch {
	case cfg == nil:
		return
	case missing(cfg.Module):
		c.add(subject, Failed, cfg.Module+" does not exist", "install the packages opensc and pcscd, or correct cards.module")
		return
	case !c.passes(subject, c.readable(cfg.Module)):
		return
	case len(c.onCards) > 0 && len(cfg.Readers) == 0:
		c.passes(subject, cardworker.SharedError(c.onCards[0]))
		return
	case c.Daemon.Silent || len(c.Daemon.Cards) > 0:
		c.add(subject, Unchecked, "not loaded beside the running daemon: a second process can end the login to a smart card", `open the page "Smart cards"`)
		return
	}

	all := cfg.Worker()
	all.Readers = nil // list all readers, so that the message can name the others
	found, err := cardworker.Connected(all)
	if !c.passes(subject, err) {
		return
	}

	usable := slices.DeleteFunc(slices.Clone(found), func(name string) bool { return !reader.Among(name, cfg.Readers) })
	switch {
	case len(usable) > 0:
		c.ok(subject, "%s loads; readers: %s", cfg.Module, strings.Join(usable, ", "))
	case len(found) > 0:
		c.add(subject, Warning, fmt.Sprintf("no connected reader is in cards.readers; connected are: %s", strings.Join(found, ", ")),
			"connect the reader, or correct its name")
	default:
		c.add(subject, Warning, cfg.Module+" loads, but shows no reader", "connect one; a USB token is its own reader, and shows only while it is plugged in")
	}
}
