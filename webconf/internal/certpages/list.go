package certpages

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/timeline"
)

// A CertificatesRequest asks for a page of the list of certificates.
type CertificatesRequest struct {
	Filter register.Filter
	Sort   string
	List   listing.Request
	User   model.Actor
}

type certificatesView struct {
	listing.List[certificateRow]
	Filter register.Filter
	Sort   string
	Slots  []string // to filter by

	Unread keylist.Unread
	Gaps   []register.Gap

	// Only the first page without a filter has these.
	Timeline *timeline.Timeline
	CAs      caTree
}

// Filtered reports whether the list may lack certificates because of its filter.
func (v certificatesView) Filtered() bool { return v.Filter != register.Filter{} }

// Choices returns the values of the filter's menu "Show".
func (v certificatesView) Choices() []base.Choice {
	list := []base.Choice{
		{Value: "", Words: "All certificates"}, {Value: register.ShowDue, Words: "Expired or expiring soon"},
		{Value: string(register.Signed), Words: "Signed here"}, {Value: string(register.Keyless), Words: "Without a key"},
	}
	for _, s := range register.States {
		list = append(list, base.Choice{Value: string(s), Words: s.Word()})
	}
	return list
}

// Periods returns the numbers of days in the filter's menu "Expiry".
func (v certificatesView) Periods() []int {
	days := []int{7, 30, 90, 365}
	if at, found := slices.BinarySearch(days, v.Filter.Days); !found && v.Filter.Days > 0 {
		days = slices.Insert(days, at, v.Filter.Days)
	}
	return days
}

// There returns the address of this list, for a link to a node that knows more certificates.
func (v certificatesView) There() string {
	if v.Filter.Show == string(register.Unknown) {
		v.Filter.Show = ""
	}
	return strings.TrimSuffix("/certificates?"+filterValues(v.Filter).Encode(), "?")
}

func filterValues(f register.Filter) url.Values {
	values := situation.KeyFilter{Slot: f.Slot, Show: f.Show, Text: f.Text}.Query()
	if f.Days > 0 {
		values.Set("days", strconv.Itoa(f.Days))
	}
	return values
}

func certificatesPage(c *base.Call) (err error) {
	f := register.Filter{Slot: c.QueryParam("slot"), Show: c.QueryParam("show"), Text: query.Parse(c.QueryParam("text")).Text}
	if f.Days, err = strconv.Atoi(cmp.Or(c.QueryParam("days"), "0")); err != nil {
		return httperr.Invalid("%q is not a number of days", base.Clipped(c.QueryParam("days"), 40))
	}
	if err := f.Check(); err != nil {
		return err
	}

	r := CertificatesRequest{Filter: f, Sort: c.QueryParam("sort"), User: c.Actor}
	if r.List, err = keypages.SortedListing(c, "/certificates", filterValues(f), "expires"); err != nil {
		return err
	}
	return c.Show(NewCertificatesPage(c.LoadSituation(), r))
}

// NewCertificatesPage returns the list of certificates.
func NewCertificatesPage(s *situation.Situation, r CertificatesRequest) base.Page {
	all := register.Of(s)
	shown := listing.New(r.List, all.Select(r.Filter), base.CoverageRows, certificateColumns...)
	v := certificatesView{Filter: r.Filter, Sort: r.Sort, Slots: slices.Sorted(maps.Keys(s.State.Slots)),
		Unread: keylist.UnreadIn(s, all, r.Filter.Slot), Gaps: all.Gaps(r.Filter)}
	v.List = listing.Map(shown, func(c *register.Certificate) certificateRow { return newCertificateRow(s, c) })

	if !v.Filtered() && v.First <= 1 {
		v.Timeline = timeline.For(s, all, r.User)
		v.CAs = newCATree(s, all.Authorities())
	}
	return base.Page{Name: "certificates", Title: "Certificates", Nav: "/certificates", Live: true, Data: v}
}

var certificateColumns = []listing.Column[*register.Certificate]{
	{Title: "Certificate", Key: "name", Compare: byText(func(c *register.Certificate) string { return c.Name })},
	{Title: "State", Key: "state", Compare: byText(func(c *register.Certificate) string { return string(c.State) })},
	{Title: "Expires", Key: "expires", Compare: register.ByExpiry},
	{Title: "Issuer", Key: "issuer", Compare: byText(issuerName)},
	{Title: "Key", Key: "key", Compare: byText(func(c *register.Certificate) string { return c.Label })},
	{Title: "Slot", Key: "slot", Compare: byText(func(c *register.Certificate) string { return c.Slot })},
	{Title: "Actions", Class: "acts"},
}

func byText(text func(*register.Certificate) string) func(a, b *register.Certificate) int {
	return func(a, b *register.Certificate) int { return listing.CompareNames(text(a), text(b)) }
}

func issuerName(c *register.Certificate) string {
	if c.Issuer == nil {
		return ""
	}
	return c.Issuer.Name
}

type certificateRow struct {
	*register.Certificate
	Mark   words.Mark       // zero if its state needs no attention
	Path   string           // of the page that shows it; empty if there is none
	Places keypages.DataRow // of a certificate without a key
	Revoke string           // the page on which its issuer revokes it; empty if this cluster cannot
}

func newCertificateRow(s *situation.Situation, c *register.Certificate) certificateRow {
	row := certificateRow{Certificate: c, Mark: stateMark(s, c), Path: certificatePath(s, c), Revoke: revokePath(s, c)}
	if k := c.Keyless(); k != nil {
		for node, why := range k.Reasons {
			// Do not capitalize a reason that begins with the name of the node.
			if !strings.HasPrefix(why, node) {
				k.Reasons[node] = words.Sentence(why)
			}
		}
		row.Places = keypages.NewDataRow(keysync.DataObject{Nodes: k.Nodes, Reasons: k.Reasons})
	}
	return row
}

func stateMark(s *situation.Situation, c *register.Certificate) words.Mark {
	switch {
	case c.Rejected() || (c.State == register.Expired && (c.IsCurrent() || c.Watched(s.Now))):
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: c.State.Word()}
	case c.State == register.Expiring || c.State == register.NotYetValid:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: c.State.Word()}
	}
	return words.Mark{}
}

// certificatePath returns the page of a certificate on a node that can read it from a token, or else a page that needs none.
func certificatePath(s *situation.Situation, c *register.Certificate) string {
	if c.Kind == register.Signed {
		return signedPath(s, c)
	}
	if c.Key == "" {
		return ""
	}

	node := signerOf(s, c.Slot, c.Key)
	if k := c.Coverage(); k != nil {
		node = keypages.ActiveOn(s, c.Slot, k.Holders)
	}
	if node == "" {
		return paths.Key(c.Slot, c.Key)
	}

	if c.State == register.Unknown {
		node = cmp.Or(keylist.ReaderOf(s, c), node)
	}
	return base.PathOn(s.Node, node, paths.Certificate(c.Slot, c.Key))
}

// signedPath returns the page with the download of a signed certificate, or "" if the cluster does not have it whole.
func signedPath(s *situation.Situation, c *register.Certificate) string {
	node := signerOf(s, c.Slot, c.Issuer.Key)
	if node == "" || c.SHA256 == "" {
		return ""
	}
	return base.PathOn(s.Node, node, paths.Certificate(c.Slot, c.Issuer.Key)) + "?signed=" + c.SHA256
}

func revokePath(s *situation.Situation, c *register.Certificate) string {
	if !c.Revocable {
		return ""
	}

	values := url.Values{"serial": {c.Serial}}
	if c.IsCurrent() { // the form takes the key's certificate if the cluster has no record of it
		values.Set("slot", c.Slot)
		values.Set("key", c.Key)
	}

	ca := c.Issuer
	return base.PathOn(s.Node, cmp.Or(signerOf(s, ca.Slot, ca.Key), s.Node), paths.CRL(ca.Slot, ca.Key)+"/revoke") + "?" + values.Encode()
}
