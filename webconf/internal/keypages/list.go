package keypages

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/labstack/echo/v4"
)

// A KeyRequest holds the parameters of the list of keys.
type KeyRequest struct {
	Filter situation.KeyFilter
	ByNode bool // nodes take the place of the columns for certificates and backups
	Sort   string
	List   listing.Request
	form   *base.Form // the form that accepts keys (see accept.go); nil unless it was sent
	May    func(model.Permission, string) bool
}

// A KeyFilterForm is the form above the list of keys.
type KeyFilterForm struct {
	Filter       situation.KeyFilter
	ByNode       bool
	Sort         string
	Slots, Nodes []string
	Choices      []base.Choice
}

// A KeyTable is a page of keys with its filter.
type KeyTable struct {
	KeyFilterForm
	listing.List[KeyRow]
	Summary  coverage.Summary
	Picks    bool // some rows can be selected, to accept them
	Accepted int  // in a list of gaps: the further keys that some node lacks, and that are accepted

	Wide          bool           // there are too many nodes for a column each
	Same          []string       // sentences about tokens that several nodes see
	Figure        figures.Figure // of all keys, as on the overview
	SomeDestroyed bool

	Destroyed *listing.List[model.Destruction] // if the filter asks for them; the table has only its form then
}

// A KeyRow is one line of the list of keys.
type KeyRow struct {
	*coverage.KeyCoverage
	Copies keylist.Copies
	Pick   *keyCheckbox // nil if the table has no such column
	Apart  string       // tells the key from others of its slot that have its label; empty if there are none

	Cert     keylist.Certified
	Reader   string // another node that knows the certificate, if this one does not
	Expiry   words.Mark
	BackedUp catalog.Key
	Backup   words.Mark

	Cells []coverageCell // in the list by node, instead of the certificate and the backup
	More  int            // nodes that lack the key and have no cell
}

// A keyCheckbox is the checkbox of a row.
type keyCheckbox struct {
	Value   string // empty if the row has none
	Checked bool
}

// Filtered reports whether only some keys are shown.
func (f KeyFilterForm) Filtered() bool { return f.Filter != situation.KeyFilter{} }

// UnknownSlot reports whether the filter names a slot that does not exist.
func (f KeyFilterForm) UnknownSlot() bool {
	return f.Filter.Slot != "" && !slices.Contains(f.Slots, f.Filter.Slot)
}

// Path returns the address of the list with the same columns, and without a filter.
func (f KeyFilterForm) Path() string { return keysPath(f.ByNode) }

// OtherColumnsPath returns the address of the same keys with the other columns.
func (f KeyFilterForm) OtherColumnsPath() string { return f.Filter.Path(keysPath(!f.ByNode)) }

// AcceptedPath returns the address of the list with the keys that Accepted counts.
func (t KeyTable) AcceptedPath() string {
	return situation.KeyFilter{Slot: t.Filter.Slot, Show: "accepted"}.Path(t.Path())
}

func keysPath(byNode bool) string {
	if byNode {
		return paths.KeysByNode
	}
	return paths.Keys
}

func readKeyFilter(c *base.Call, show string) (situation.KeyFilter, error) {
	return situation.NewKeyFilter(c.QueryParam("slot"), show, c.QueryParam("node"), query.Parse(c.QueryParam("text")).Text)
}

func coverageFilter(c *base.Call) (situation.KeyFilter, error) {
	return readKeyFilter(c, c.QueryParam("show"))
}

func readKeyRequest(c *base.Call, filter situation.KeyFilter, byNode bool) (KeyRequest, error) {
	params := filter.Query()
	if byNode {
		params.Set("view", "nodes")
	}
	list, err := SortedListing(c, paths.Keys, params, "")
	return KeyRequest{Filter: filter, ByNode: byNode, Sort: c.QueryParam("sort"), List: list, May: c.May}, err
}

func keysPage(c *base.Call) error {
	byNode := c.QueryParam("view") == "nodes"
	if c.QueryParam("show") == showDestroyed {
		return destroyedPage(c, byNode)
	}
	return showKeyList(c, byNode, nil)
}

func showKeyList(c *base.Call, byNode bool, f *base.Form) error {
	filter, err := coverageFilter(c)
	if err != nil {
		return err
	}

	r, err := readKeyRequest(c, filter, byNode)
	if err != nil {
		return err
	}
	r.form = f
	return c.Show(NewKeysPage(c.LoadSituation(), r))
}

// SortedListing is like base.Call.Listing, with a default order. Its links are built from filter instead of the request's query, because a
// search text in the query may be a PKCS#11 URI with a PIN.
func SortedListing(c *base.Call, path string, filter url.Values, order string) (listing.Request, error) {
	filter.Set("sort", cmp.Or(c.QueryParam("sort"), order))
	filter.Set("page", c.QueryParam("page"))
	r, err := listing.Parse(path, filter)
	if err != nil {
		return r, echo.NewHTTPError(http.StatusBadRequest, err.Error())
	}
	return r, nil
}

func newKeyFilterForm(s *situation.Situation, r KeyRequest) KeyFilterForm {
	f := KeyFilterForm{Filter: r.Filter, ByNode: r.ByNode, Sort: r.Sort, Slots: slices.Sorted(maps.Keys(s.State.Slots)), Nodes: s.Names()}
	for _, c := range situation.KeyChoices {
		f.Choices = append(f.Choices, base.Choice{Value: c.Word, Words: c.Text})
	}
	f.Choices = append(f.Choices, base.Choice{Value: showDestroyed, Words: "Destroyed"})
	return f
}

// NewKeysPage returns the list of keys.
func NewKeysPage(s *situation.Situation, r KeyRequest) base.Page {
	t := KeyTable{KeyFilterForm: newKeyFilterForm(s, r), Summary: s.Summary, Accepted: keylist.AcceptedGaps(s, r.Filter),
		Wide: len(s.State.Nodes) > MostColumns, SomeDestroyed: len(s.State.Destroyed) > 0}
	t.Figure = figures.InventoryOf(s).KeyFigure()

	list := keylist.Select(s, r.Filter)
	columns := list.Columns()
	guide := ""
	if r.ByNode {
		columns = slices.Concat(columns[:3], nodeColumns(s, t.Wide))
		guide = "key-coverage"
	}
	shown := listing.New(r.List, list.Keys, base.CoverageRows, columns...)
	t.Same = sameTokenSentences(shown.Rows)

	acceptable := func(k keylist.Key) bool { return k.Stuck() && r.May(model.MayManageKeys, k.Slot) }
	t.Picks = slices.ContainsFunc(shown.Rows, acceptable)
	if t.Picks {
		shown.Headings = slices.Insert(shown.Headings, 0, listing.Heading{Title: "Select", Class: "pick"})
	}

	apart := keylist.Apart(s, shown.Rows)
	t.List = listing.Map(shown, func(k keylist.Key) KeyRow {
		row := KeyRow{KeyCoverage: k.KeyCoverage, Copies: keylist.CopiesOf(s, k.KeyCoverage), Apart: apart[k.KeyCoverage]}
		value := k.Key.Fingerprint + " " + k.Slot
		if acceptable(k) {
			row.Pick = &keyCheckbox{value, r.form.Has("key", value)}
		} else if t.Picks {
			row.Pick = &keyCheckbox{}
		}

		if r.ByNode {
			row.addNodes(s, t.Wide)
		} else {
			row.addCertificateAndBackup(s, list)
		}
		return row
	})
	return base.Page{Name: "keys", Title: "Keys", Nav: paths.Keys, Guide: guide, Live: true, Form: r.form, Data: t}
}

func (r *KeyRow) addCertificateAndBackup(s *situation.Situation, list keylist.List) {
	r.BackedUp = catalog.OfKey(s.State, r.Slot, r.Key.Fingerprint)
	r.Backup = s.BackupMark(r.BackedUp)

	r.Cert = list.Certified(r.KeyCoverage)
	if b := r.Cert.Current(); b != nil {
		r.Expiry = keylist.ExpiryMark(s, b)
	} else if r.Cert.Unknown && !r.Cert.Unreadable {
		r.Reader = keylist.ReaderOfKey(s, r.KeyCoverage)
	}
}
