package webconf

import (
	"errors"
	"net/http"
	"net/url"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httpserve"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/restore"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

// mostDrilled is how many keys a page shows.
const mostDrilled = 500

type drillView struct {
	Stored []backups.Stored
	Open   *restore.Opened // waits for smart cards
}

func drillPage(c *call) error { return showDrill(c, nil) }

func showDrill(c *call, f *form) error {
	return c.show(drillPageOf(drillView{Stored: c.storedBackups()}, f))
}

func drillPageOf(v drillView, f *form) page {
	return page{Name: "drill", Title: "Run a drill", Nav: paths.Drills, Form: f, Data: v}
}

func startDrill(c *call) error {
	job, waits, err := httpserve.StartDrill(c, c.m, c.actor)
	if err == nil && waits != nil {
		return c.redirect(drillCardsPath + url.PathEscape(waits.ID))
	}
	if err == nil {
		return c.redirect(paths.Job(job.ID))
	}
	httpserve.DrainBody(c)
	f := &form{Name: "backup", status: http.StatusUnprocessableEntity}
	field := "file"
	if _, wrong := errors.AsType[restore.WrongCode](err); wrong {
		field = "code"
	}
	if err := f.blame(field, err); err != nil {
		return err
	}
	return showDrill(c, f)
}

const drillCardsPath = paths.Drills + "/cards/"

func drillCardsPage(c *call) error { return showDrillCards(c, nil) }

func showDrillCards(c *call, f *form) error {
	r, err := c.m.Restores.WaitingDrill(c.actor, c.Param("id"))
	if err != nil {
		return err
	}
	return c.show(drillPageOf(drillView{Open: &r}, f))
}

// giveDrillCard takes the answer of a card. The last one starts the drill.
func giveDrillCard(c *call) error {
	f := c.readForm("card")
	r, err := c.m.Restores.GiveDrillCard(c.Request().Context(), c.actor, c.Param("id"), []byte(f.text("answer")))
	switch {
	case err != nil:
		return c.again(f, "answer", err, showDrillCards)
	case r.Drill != "":
		return c.redirect(paths.Job(r.Drill))
	}
	return c.done(drillCardsPath+url.PathEscape(r.ID), "The card has been read. "+words.Plural(r.Cards.Missing, "card")+" still needed.")
}

type drilledView struct {
	Drill    syncpkg.Drill
	Sum      cluster.Drill
	Keys     []syncpkg.DrilledKey // those with trouble first
	FileName string
	Path     string
	KeyPath  string // of the key that signed
}

func drilledPage(c *call) error {
	d, jws, err := httpserve.FindDrill(c.Request().Context(), c.m, c.Param("id"))
	if err != nil {
		return err
	}
	v := newDrilledView(d, jws, c.Param("id"))
	for _, known := range c.m.State().Backup.Drills {
		if known.ID == c.Param("id") {
			v.Sum = known
		}
	}
	return c.show(drilledPageOf(v))
}

func newDrilledView(d syncpkg.Drill, jws, id string) drilledView {
	return drilledView{Drill: d, Keys: d.Keys[:min(len(d.Keys), mostDrilled)], FileName: httpserve.DrillFileName(d), Path: paths.Drill(id), KeyPath: paths.IdentityKey(d.Node, signedBy(jws))}
}

func drilledPageOf(v drilledView) page {
	return page{Name: "drilled", Title: "Result of a drill", Nav: "/backups", Data: v}
}

func drillMark(d cluster.Drill) words.Mark {
	switch {
	case d.Passed():
		return words.Mark{Tone: "ok", Icon: "ok", Word: "Passed"}
	case d.Good():
		return words.Mark{Tone: situation.Warn, Icon: "warn", Word: "Incomplete"}
	}
	return words.Mark{Tone: situation.Bad, Icon: "bad", Word: "Failed"}
}

// drilledMark is what happened to a key.
func drilledMark(r syncpkg.DrillResult) words.Mark {
	switch r {
	case syncpkg.Proved:
		return words.Mark{Tone: "ok", Icon: "ok", Word: "Verified"}
	case syncpkg.Unknown:
		return words.Mark{Tone: "mute", Icon: "check", Word: "Verified, not recorded"}
	case syncpkg.Missing:
		return words.Mark{Tone: situation.Warn, Icon: "minus", Word: "Not in the backup"}
	}
	return words.Mark{Tone: situation.Bad, Icon: "bad", Word: "Cannot be restored"}
}
