package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
)

// A software card is a token of SoftHSM, which is a directory. All nodes and the command line share one reader: the directory in
// which that SoftHSM looks for tokens.

// holders have a card and an account. The spare card has no holder, and the blank one no key either.
var holders = []string{"anna", "bert", "cleo"}

const (
	spareCard = "spare"
	blankCard = "blank"
)

// A savedCard records a card that was created.
type savedCard struct {
	Name     string `json:"name"`
	PIN      string `json:"pin"`
	Password string `json:"password,omitempty"` // of its holder, once the account has it
}

func cardLabel(name string) string { return "Software card " + name }

func (c *Cluster) readerDir() string { return filepath.Join(c.opts.Dir, "cards", "reader") }
func (c *Cluster) drawerDir() string { return filepath.Join(c.opts.Dir, "cards", "drawer") }

// prepareReader keeps the reader of an earlier run, because slots may need its cards by now.
func (c *Cluster) prepareReader(module string) error {
	if !c.opts.Cards && len(c.saved.Cards) == 0 {
		return nil
	}
	env, err := softHSM(c.readerDir())
	if err != nil {
		return err
	}
	c.reader = &config.Cards{Module: module, Env: env}
	return os.MkdirAll(c.drawerDir(), 0o700)
}

func (c *Cluster) createCards(ctx context.Context) error {
	if c.reader == nil {
		return nil
	}

	for i, name := range slices.Concat(holders, []string{spareCard, blankCard}) {
		if i < len(c.saved.Cards) {
			continue
		}
		card := savedCard{Name: name, PIN: fmt.Sprintf("%d%05d", i+1, rand.N(100000))} // no two are the same
		if err := c.createCard(ctx, card); err != nil {
			return fmt.Errorf("creating the software card %s: %w", name, err)
		}
		c.saved.Cards = append(c.saved.Cards, card)
		if err := c.save(); err != nil {
			return err
		}
	}

	return nil
}

// createCard creates a token in a temporary directory, and moves it into the drawer when it is complete.
func (c *Cluster) createCard(ctx context.Context, card savedCard) error {
	dir, err := os.MkdirTemp(filepath.Dir(c.drawerDir()), "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	tokens := filepath.Join(dir, "tokens")
	env, err := softHSM(tokens)
	if err != nil {
		return err
	}

	module := hsm.Start(hsm.Config{Name: "cards", Path: c.reader.Module, Env: env})
	_, err = module.InitToken(ctx, cardLabel(card.Name), []byte(randomText(20)), []byte(card.PIN))
	module.Close()
	if err != nil {
		return err
	}

	if card.Name != blankCard {
		prepare := exec.CommandContext(ctx, "/proc/self/exe", "card", "prepare", "--module", c.reader.Module)
		prepare.Env = append(os.Environ(), "SOFTHSM2_CONF="+env["SOFTHSM2_CONF"])
		prepare.Stdin = strings.NewReader(card.PIN + "\n")
		if out, err := prepare.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
		}
	}

	created, err := os.ReadDir(tokens)
	if err != nil {
		return err
	}

	place := filepath.Join(c.drawerDir(), card.Name)
	if err := os.RemoveAll(place); err != nil { // left by a run that ended before it saved the PIN
		return err
	}
	return os.Rename(filepath.Join(tokens, created[0].Name()), place)
}

// createHolders creates each account once. It reports and skips one that the user has created, or that needs approval.
func (c *Cluster) createHolders(ctx context.Context) error {
	for i, card := range c.saved.Cards {
		if card.Password != "" || !slices.Contains(holders, card.Name) {
			continue
		}

		password := randomText(20)
		if err := c.createHolder(ctx, card.Name, password); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			fmt.Fprintf(c.opts.Out, "The account %s was not set up: %v\n", card.Name, err)
			continue
		}

		c.saved.Cards[i].Password = password
		if err := c.save(); err != nil {
			return err
		}
	}

	return nil
}

// createHolder creates an account, and replaces its temporary password through the console.
func (c *Cluster) createHolder(ctx context.Context, name, password string) error {
	first := c.Nodes[0]
	account, err := api.AddPerson.Call(ctx, first.api.api, api.AddPersonRequest{Name: name, Roles: []model.RoleGrant{{Role: model.CryptoUser}}})
	if err != nil {
		return err
	}
	if account.Password == "" {
		return errors.New("it needs approval")
	}

	browser, err := c.browser()
	if err != nil {
		return err
	}
	if browser.Jar, err = cookiejar.New(nil); err != nil {
		return err
	}

	for _, step := range []struct {
		path string
		form url.Values
	}{
		{"/login", url.Values{"name": {name}, "password": {account.Password}}},
		{"/account/password", url.Values{"old": {account.Password}, "new": {password}, "again": {password}}},
	} {
		resp, err := postForm(ctx, browser, first.Config.WebConf.URL+step.path, step.form)
		if err != nil {
			return err
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusSeeOther {
			return fmt.Errorf("WebConf answers %s to %s", resp.Status, step.path)
		}
	}

	return nil
}

// readyCards returns nil in a demo without cards.
func (c *Cluster) readyCards() *ReadyCards {
	if c.reader == nil {
		return nil
	}
	r := &ReadyCards{Module: c.reader.Module, Env: c.reader.Env, Reader: c.readerDir(), Drawer: c.drawerDir()}
	for _, card := range c.saved.Cards {
		r.Cards = append(r.Cards, ReadyCard{card.Name, cardLabel(card.Name), card.PIN, card.Password})
	}
	return r
}

func (c *Cluster) printCards() {
	if c.reader == nil {
		return
	}

	fmt.Fprint(c.opts.Out, `
These software cards are for practice. They are files, so they protect nothing and count no wrong PINs.

    card   first PIN  account and password
`)

	for _, card := range c.saved.Cards {
		note := map[string]string{spareCard: "none: a spare card", blankCard: `none: it gets its key from "keyferry card prepare"`}[card.Name]
		if card.Password != "" {
			note = card.Name + "  " + card.Password
		}
		fmt.Fprintf(c.opts.Out, "    %-6s %-10s %s\n", card.Name, card.PIN, note)
	}

	fmt.Fprintf(c.opts.Out, `
All nodes share one reader. To insert a card, move it there. To remove it, move it back:

    mv %[2]s/anna %[1]s/
    mv %[1]s/anna %[2]s/

To use the inserted card as you would at your own desk:

    export KEYFERRY_CARD_MODULE=%[3]s SOFTHSM2_CONF=%[4]s
    %[5]s card answer
`, c.readerDir(), c.drawerDir(), c.reader.Module, c.reader.Env["SOFTHSM2_CONF"], os.Args[0])
}
