package preflight

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/internal/cards/cardworker"
)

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
