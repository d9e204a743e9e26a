package webconf

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/drills"
	"github.com/keyferry/keyferry/node/restore"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/paths"
)

const maxDrilledKeys = 500

type drillView struct {
	List   listing.List[cluster.Drill]
	Choice backupChoice
	Open   *restore.Opened // waits for smart cards
	Prompt *cardPrompt
}

func drillPage(c *call) error {
	v, err := c.drills()
	if err != nil {
		return err
	}
	return c.show(drillPageOf(v, nil))
}

func (c *call) drills() (drillView, error) {
	r, err := c.listing(paths.Drills)
	if err != nil {
		return drillView{}, err
	}
	v := drillView{List: drillList(r, c.m.State())}
	if c.may(cluster.MayDrill, cluster.AnySlot) {
		v.Choice = c.offerBackups(paths.Drills, situation.NewBackups(c.look()).ForDrill)
	}
	return v, nil
}

func drillList(r listing.Request, s *cluster.State) listing.List[cluster.Drill] {
	rows := slices.Clone(s.Backup.Drills)
	slices.Reverse(rows)
	type column = listing.Column[cluster.Drill]
	return listing.New(r, rows, backupRows,
		column{Title: "Drill", Key: "time", Compare: func(a, b cluster.Drill) int { return a.Time.Compare(b.Time) }},
		column{Title: "Result", Key: "result", Compare: func(a, b cluster.Drill) int { return cmp.Or(b.Failed-a.Failed, b.Absent-a.Absent) }},
		column{Title: "Backup", Class: "extra", Key: "backup", Compare: func(a, b cluster.Drill) int { return a.Made.Compare(b.Made) }})
}

func drillPageOf(v drillView, f *form) page {
	return page{Name: "drill", Title: "Drills", Nav: paths.Drills, Live: v.Open == nil, Form: f, Data: v}.reloadUntilCard(v.Prompt)
}

func startDrill(c *call) error {
	job, waits, refused := httpserve.StartDrill(c, c.m, c.actor)
	if refused == nil && waits != nil {
		return c.redirect(drillCardsPath + url.PathEscape(waits.ID))
	}
	if refused == nil {
		return c.redirectToDrill(job.ID)
	}
	httpserve.DrainBody(c)
	v, err := c.drills()
	if err != nil {
		return err
	}
	f := &form{Name: "backup", status: http.StatusUnprocessableEntity}
	if err := f.blame(v.Choice.errorField(refused), refused); err != nil {
		return err
	}
	return c.show(drillPageOf(v, f))
}

// redirectToDrill redirects to the result if the job ends soon, and otherwise to its progress.
func (c *call) redirectToDrill(id string) error {
	if j, err := c.job(id, briefJob); err == nil && j.State == acts.JobDone {
		return c.redirect(paths.Drill(strings.TrimPrefix(j.Object, "drill/")))
	}
	return c.redirect(paths.Job(id))
}

const drillCardsPath = paths.Drills + "/cards/"

func drillCardsPage(c *call) error { return showDrillCards(c, nil) }

func showDrillCards(c *call, f *form) error {
	r, err := c.m.Restores.WaitingDrill(c.actor, c.Param("id"))
	if err != nil {
		return err
	}
	return c.show(drillPageOf(drillView{Open: &r, Prompt: c.backupPrompt(r, drillCardsPath+url.PathEscape(r.ID), f)}, f))
}

// submitDrillCard accepts the answer of a card. The last one starts the drill.
func submitDrillCard(c *call) error {
	asked := func() (card.Asked, error) {
		return cardRequestOfBackup(c.m.Restores.WaitingDrill(c.actor, c.Param("id")))
	}
	return c.withCard(asked, showDrillCards, func(answer []byte) error {
		r, err := c.m.Restores.GiveDrillCard(c.Request().Context(), c.actor, c.Param("id"), answer)
		switch {
		case err != nil:
			return err
		case r.Drill != "":
			return c.redirectToDrill(r.Drill)
		}
		return c.done(drillCardsPath+url.PathEscape(r.ID), "The card has been read. "+words.Plural(r.Cards.Missing, "card")+" still needed.")
	})
}

type drillResultView struct {
	Drill    syncpkg.Drill
	Sum      cluster.Drill
	Keys     []syncpkg.DrilledKey // failures first
	FileName string
	Path     string
	KeyPath  string // of the key that signed
}

func drillResultPage(c *call) error {
	d, jws, err := httpserve.FindDrill(c.Request().Context(), c.m, c.Param("id"))
	if err != nil {
		return err
	}
	v := newDrillResultView(shown(c, d), jws, c.Param("id"))
	for _, known := range c.m.State().Backup.Drills {
		if known.ID == c.Param("id") {
			v.Sum = known
		}
	}
	return c.show(drillResultPageOf(v))
}

func newDrillResultView(d syncpkg.Drill, jws, id string) drillResultView {
	return drillResultView{Drill: d, Keys: d.Keys[:min(len(d.Keys), maxDrilledKeys)], FileName: httpserve.DrillFileName(d),
		Path: paths.Drill(id), KeyPath: paths.IdentityKey(d.Node, signedBy(jws))}
}

func drillResultPageOf(v drillResultView) page {
	return page{Name: "drilled", Title: "Result of a drill", Nav: paths.Drills, Data: v}
}

// Verified counts the keys that the token of their slot has verified.
func (v drillResultView) Verified() int { return v.Sum.Proved - v.Sum.OpenedOnly }

// TokenWords is drills.TokenWords for the template.
func (drillResultView) TokenWords(t syncpkg.DrillToken) string { return drills.TokenWords(t) }

// Counts is drills.Counts for the template.
func (drillView) Counts(d cluster.Drill) string { return drills.Counts(d) }

func drilledKeyMark(d syncpkg.Drill, k syncpkg.DrilledKey) words.Mark {
	if d.OpenedOnly(k) {
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Opened only"}
	}
	switch k.Result {
	case syncpkg.Proved:
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "Verified"}
	case syncpkg.Unknown:
		return words.Mark{Tone: words.Mute, Icon: "check", Word: "Verified, not recorded"}
	case syncpkg.Missing:
		return words.Mark{Tone: words.Warn, Icon: "minus", Word: "Not in the backup"}
	}
	return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Cannot be restored"}
}
