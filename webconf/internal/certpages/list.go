package certpages

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/console/keylist"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/paths"
)

var certificateChoices = []base.Choice{
	{Value: "", Words: "All certificates"}, {Value: keylist.ShowDue, Words: "Expired or expiring soon"}, {Value: keylist.ShowNeeded, Words: "Certificate needed"},
	{Value: keylist.ShowUnknown, Words: "Expiry not known"}, {Value: keylist.ShowKeyless, Words: "Without a key"},
}

type certificatesView struct {
	keypages.KeyTable[certificateRow]
	Unread keylist.Unread
	CAs    caTree
}

// There returns the address of this list, for a link to a node that knows more certificates.
func (v certificatesView) There() string {
	if v.Filter.Show == keylist.ShowUnknown {
		v.Filter.Show = ""
	}
	return v.Filter.Path(v.Path)
}

type certificateRow struct {
	keylist.Certificate
	Expiry words.Mark
	Path   string           // of the key's certificate page, on a node that can show it; empty if there is none
	Places keypages.DataRow // of a certificate without a key

	Revoke, IssuerSlot string // the page on which its issuer revokes it; empty if that is not known
}

// offerRevocation links a certificate that is not revoked yet to the key of its issuer.
func (row *certificateRow) offerRevocation(s *situation.Situation, slot, fingerprint string) {
	if b := row.Brief; s.Revoked(b) == nil {
		row.Revoke = base.PathOn(s.Node, cmp.Or(signerOf(s, slot, fingerprint), s.Node), paths.CRL(slot, fingerprint)+"/revoke") +
			"?" + url.Values{"serial": {b.Serial}, "slot": {row.Slot}, "key": {b.Key}}.Encode()
		row.IssuerSlot = slot
	}
}

func certificatesPage(c *base.Call) (err error) {
	f := situation.KeyFilter{Slot: c.QueryParam("slot"), Show: c.QueryParam("show"), Text: keylist.ParseQuery(c.QueryParam("text")).Text}
	if !slices.ContainsFunc(certificateChoices, func(c base.Choice) bool { return c.Value == f.Show }) {
		return httperr.Invalid("the list of certificates cannot show %q", base.Clipped(f.Show, 40))
	}
	r := keypages.KeyRequest{Filter: f, Sort: c.QueryParam("sort")}
	if r.List, err = keypages.SortedListing(c, "/certificates", f.Query(), "expires"); err != nil {
		return err
	}
	return c.Show(NewCertificatesPage(c.Look(), r))
}

// NewCertificatesPage returns the list of certificates.
func NewCertificatesPage(s *situation.Situation, r keypages.KeyRequest) base.Page {
	all := keylist.Certificates(s, r.Filter.Slot, r.Filter.Text, r.Filter.Show)
	t := keypages.KeyTable[certificateRow]{Path: "/certificates", Sort: r.Sort, Filter: r.Filter,
		Slots: slices.Sorted(maps.Keys(s.State.Slots)), Choices: certificateChoices}
	t.List = listing.Map(listing.New(r.List, all, base.CoverageRows, keylist.CertificateColumns...),
		func(c keylist.Certificate) certificateRow { return newCertificateRow(s, c) })

	for _, r := range s.State.Issued {
		for i := range t.Rows {
			if b := t.Rows[i].Brief; b != nil && b.Serial == r.Serial && b.Issuer == r.Issuer && len(s.State.Keys[r.Slot]) > 0 {
				t.Rows[i].offerRevocation(s, r.Slot, r.Key)
			}
		}
	}

	v := certificatesView{KeyTable: t, Unread: keylist.UnreadIn(s, r.Filter.Slot)}
	if !t.Filtered() && t.First <= 1 {
		v.CAs = newCATree(s, all)
	}
	return base.Page{Name: "certificates", Title: "Certificates", Nav: "/certificates", Live: true, Data: v}
}

func newCertificateRow(s *situation.Situation, c keylist.Certificate) certificateRow {
	row := certificateRow{Certificate: c}
	if c.Brief != nil && !c.Renewed {
		row.Expiry = keylist.ExpiryMark(s, c.Brief)
	}

	if k := c.Keyless; k != nil {
		for node, why := range k.Reasons {
			// Do not capitalize a reason that begins with the name of the node.
			if !strings.HasPrefix(why, node) {
				k.Reasons[node] = words.Sentence(why)
			}
		}
		row.Places = keypages.NewDataRow(keysync.DataObject{Nodes: k.Nodes, Reasons: k.Reasons})
	} else if node := keypages.ActiveOn(s, c.Slot, c.Key.Holders); node != "" {
		if c.Brief == nil && !c.Needed {
			node = cmp.Or(c.Reader(s), node)
		}
		row.Path = base.PathOn(s.Node, node, paths.Certificate(c.Slot, c.Key.Key.Fingerprint))
	}

	return row
}
