package backuppages

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/drills"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// A drill proves that the keys in a backup can be restored, without restoring them. Its result is signed by the node that ran it.

const maxDrilledKeys = 500

// A DrillView is the data of the page that lists drills and starts one.
type DrillView struct {
	List   listing.List[model.Drill]
	Choice BackupChoice
	Open   *restore.Opened // waits for smart cards
	Prompt *cardprompt.Prompt

	best string // the stored backup that is selected at first; the list is in the order of time
}

func drillPage(c *base.Call) error {
	v, err := listDrills(c)
	if err != nil {
		return err
	}
	return c.Show(DrillPageOf(v, base.NewForm("backup", map[string]string{"stored": v.best})))
}

func listDrills(c *base.Call) (DrillView, error) {
	r, err := c.Listing(paths.Drills)
	if err != nil {
		return DrillView{}, err
	}
	v := DrillView{List: DrillList(r, c.Member.State())}
	if c.May(model.MayDrill, model.AnySlot) {
		v.Choice = offerBackups(c, paths.Drills, func(list []backups.Stored, most int) []backups.Stored {
			list = situation.NewBackups(c.LoadSituation()).ForDrill(list, most)
			if len(list) > 0 {
				v.best = list[0].Path()
			}
			return backups.Newest(list, most)
		})
	}
	return v, nil
}

// DrillList returns a page of the recorded drills.
func DrillList(r listing.Request, s *state.State) listing.List[model.Drill] {
	rows := slices.Clone(s.Backup.Drills)
	slices.Reverse(rows)
	type column = listing.Column[model.Drill]
	return listing.New(r, rows, backupRows,
		column{Title: "Drill", Key: "time", Compare: func(a, b model.Drill) int { return a.Time.Compare(b.Time) }},
		column{Title: "Result", Key: "result", Compare: func(a, b model.Drill) int { return cmp.Or(b.Failed-a.Failed, b.Absent-a.Absent) }},
		column{Title: "Backup", Class: "extra", Key: "backup", Compare: func(a, b model.Drill) int { return a.Made.Compare(b.Made) }})
}

// DrillPageOf returns the page that lists drills and starts one.
func DrillPageOf(v DrillView, f *base.Form) base.Page {
	return cardprompt.ReloadUntilCard(base.Page{Name: "drill", Title: "Drills", Nav: paths.Drills, Live: v.Open == nil, Form: f, Data: v}, v.Prompt)
}

func startDrill(c *base.Call) error {
	job, waits, refused := httpserve.StartDrill(c, c.Member, c.Caller())
	if refused == nil && waits != nil {
		return c.SeeOther(DrillCardsPath + url.PathEscape(waits.ID))
	}
	if refused == nil {
		return redirectToDrill(c, job.ID)
	}

	httpserve.DrainBody(c)
	v, err := listDrills(c)
	if err != nil {
		return err
	}

	f := c.ReadForm("backup")
	if err := f.Blame(v.Choice.errorField(refused), refused); err != nil {
		return err
	}
	return c.Show(DrillPageOf(v, f))
}

// redirectToDrill redirects to the result if the job ends soon, and otherwise to its progress.
func redirectToDrill(c *base.Call, id string) error {
	if j, err := c.AwaitJob(id, base.BriefJob); err == nil && j.State == acts.JobDone {
		return c.SeeOther(paths.Drill(strings.TrimPrefix(j.Object, "drill/")))
	}
	return c.SeeOther(paths.Job(id))
}

// DrillCardsPath is followed by the ID of a drill that waits for smart cards.
const DrillCardsPath = paths.Drills + "/cards/"

func drillCardsPage(c *base.Call) error { return showDrillCards(c, nil) }

func showDrillCards(c *base.Call, f *base.Form) error {
	r, err := c.Member.Restores.WaitingDrill(c.Actor, c.Param("id"))
	if err != nil {
		return err
	}
	return c.Show(DrillPageOf(DrillView{Open: &r, Prompt: cardprompt.ForBackup(c, r, DrillCardsPath+url.PathEscape(r.ID), f)}, f))
}

// submitDrillCard accepts the answer of a card. The last one starts the drill.
func submitDrillCard(c *base.Call) error {
	f := cardprompt.ReadForm(c)
	if cardprompt.Cancelled(f) {
		return cardprompt.Cancel(c, c.Param("id"), paths.Drills)
	}

	asked := func() (card.Asked, error) {
		return cardprompt.BackupRequest(c.Member.Restores.WaitingDrill(c.Actor, c.Param("id")))
	}
	return cardprompt.AnswerWith(c, f, asked, showDrillCards, func(answer []byte) error {
		r, err := c.Member.Restores.GiveDrillCard(c.Request().Context(), c.Caller(), c.Param("id"), answer)
		switch {
		case err != nil:
			return err
		case r.Drill != "":
			return redirectToDrill(c, r.Drill)
		}
		return c.Done(DrillCardsPath+url.PathEscape(r.ID), "The card has been read. "+words.Plural(r.Cards.Missing, "card")+" still needed.")
	})
}

type drillResultView struct {
	Drill    syncpkg.Drill
	Sum      model.Drill          // the cluster's record of the drill, with its counts
	Keys     []syncpkg.DrilledKey // failures first
	FileName string
	Path     string
	KeyPath  string // the address of the identity key that signed the result
	Carry    carryOffer

	Uncovered []catalog.Key // see drills.Uncovered
}

func drillResultPage(c *base.Call) error { return showDrillResult(c, nil) }

func showDrillResult(c *base.Call, f *base.Form) error {
	d, jws, err := httpserve.FindDrill(c.Request().Context(), c.Member, c.Param("id"))
	if err != nil {
		return err
	}
	v := NewDrillResultView(base.Shown(c, d), jws, c.Param("id"))
	for _, known := range c.Member.State().Backup.Drills {
		if known.ID == c.Param("id") {
			v.Sum = known
		}
	}

	v.Uncovered = drills.Uncovered(v.Drill, v.Sum.Partial, c.Member.State())
	v.Carry = offerToCarry(c.Member.State(), v.Sum)
	page := DrillResultPageOf(v)
	page.Form = cmp.Or(f, base.NewForm("carry", map[string]string{"file": v.Carry.recordedName()}))
	return c.Show(page)
}

// NewDrillResultView returns the data of the page of a drill's signed result.
func NewDrillResultView(d syncpkg.Drill, jws, id string) drillResultView {
	return drillResultView{Drill: d, Keys: d.Keys[:min(len(d.Keys), maxDrilledKeys)], FileName: httpserve.DrillFileName(d),
		Path: paths.Drill(id), KeyPath: paths.IdentityKey(d.Node, keypages.SignedBy(jws))}
}

// DrillResultPageOf returns the page of a drill's result.
func DrillResultPageOf(v drillResultView) base.Page {
	return base.Page{Name: "drilled", Title: "Result of a drill", Nav: paths.Drills, Data: v}
}

// Verified counts the keys that the token of their slot has verified.
func (v drillResultView) Verified() int { return v.Sum.Proved - v.Sum.OpenedOnly }

// Lacking counts the keys that are not in the backup.
func (v drillResultView) Lacking() int { return v.Sum.Absent + len(v.Uncovered) }

// UncoveredNames names the first of the keys about which the drill says nothing.
func (v drillResultView) UncoveredNames() string { return catalog.Named(v.Uncovered) }

// TokenWords is drills.TokenWords for the template.
func (drillResultView) TokenWords(t syncpkg.DrillToken) string { return drills.TokenWords(t) }

// Counts is drills.Counts for the template.
func (DrillView) Counts(d model.Drill) string { return drills.Counts(d) }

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
