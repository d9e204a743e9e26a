package certpages

import (
	"bytes"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

const crlRoute = "/coverage/:label/:fingerprint/crl"

// A CRLView is the data of the page of a CA's revocation list.
type CRLView struct {
	issuing.CRLStatus
	Path     string           // of the page
	Signer   string           // the page on a node where the key can sign; empty if there is none
	WhoOpens string           // who must activate the slot before the key can sign; empty if it can sign now
	URL      string           // of the public list on this node
	Revoked  *issuing.Revoked // of the CA's own certificate
	TooLong  bool             // the current list is valid for longer than the settings allow
	Values   *base.Form       // of the settings
	Issued   listing.List[issuing.Issued]
}

// Mark returns the state of the list. It is good only if the list is known to be the latest, valid and complete.
func (v CRLView) Mark() words.Mark { return keypages.CRLMark(v.CRLStatus) }

func crlPage(c *base.Call) error { return showCRL(c, nil) }

func showCRL(c *base.Call, f *base.Form) error {
	slot, fp := c.KeyInPath()
	st, err := c.Member.CRLs.Status(slot, fp)
	if err != nil {
		return err
	}

	s := c.Glance()
	v := CRLView{CRLStatus: st, Path: paths.CRL(slot, fp), WhoOpens: s.WhoOpens(slot, fp), Revoked: s.RevokedKey(slot, fp),
		TooLong: s.State.CRLs[fp].TooLong(), Values: f.Of("settings")}
	r, err := c.Listing(v.Path)
	if err != nil {
		return err
	}

	v.Issued = listing.New(r, st.Certificates, base.CoverageRows)
	if node := signerOf(s, slot, fp); node != "" {
		v.Signer = base.PathOn(s.Node, node, v.Path)
	}
	if st.Path != "" {
		v.URL = strings.TrimSuffix(c.Console.Node.WebURL(), "/") + st.Path
	}

	if v.Values == nil {
		v.Values = settingsForm(st)
	}

	return c.Show(base.Page{Name: "crl", Title: "CRL of " + st.Label, Nav: "/keys", Crumbs: crlCrumbs(st)[:1], Form: f, Data: v})
}

// settingsOf returns the settings of a list, or the defaults for its CA if it has never had any.
func settingsOf(st issuing.CRLStatus) model.CRLSettings {
	settings := st.Settings
	if p := st.Proposed; p != nil && settings.Days == 0 {
		settings.Days = p.Days
		settings.Automatic = p.Automatic
	}
	return settings
}

func settingsForm(st issuing.CRLStatus) *base.Form {
	settings := settingsOf(st)
	f := base.NewForm("settings", map[string]string{"days": strconv.Itoa(settings.Days)})
	for field, set := range map[string]bool{"public": settings.Public, "automatic": settings.Automatic} {
		if set {
			f.Values.Set(field, "yes")
		}
	}
	return f
}

// signerOf returns a node on which a key can sign, this one if possible, or "".
func signerOf(s *situation.Situation, slot, fp string) string {
	return keypages.ActiveOn(s, slot, slices.DeleteFunc(slices.Clone(s.Names()), func(node string) bool {
		has := s.State.Keys[slot][node].List().Has(fp)
		return !has
	}))
}

func crlCrumbs(st issuing.CRLStatus) []base.Crumb {
	return []base.Crumb{{Text: "Key " + st.Label, Path: paths.Key(st.Slot, st.Fingerprint)}, {Text: "CRL", Path: paths.CRL(st.Slot, st.Fingerprint)}}
}

// crlDone returns to the page of the list with a sentence.
func crlDone(c *base.Call, said string) error { return c.Done(paths.CRL(c.KeyInPath()), said) }

func changeCRL(c *base.Call) error {
	f := c.ReadForm("settings")
	slot, fp := c.KeyInPath()
	change := issuing.CRLChange{On: new(false)}
	said := "Keyferry no longer signs or serves the CRLs of this key."
	if !f.Values.Has("off") {
		days, err := strconv.Atoi(f.Text("days"))
		if err != nil {
			f.Fail("days", "Enter a number of days.")
			return showCRL(c, f)
		}
		change = issuing.CRLChange{On: new(true), Days: &days, Public: new(f.Text("public") != ""), Automatic: new(f.Text("automatic") != "")}
		said = "The settings were saved."
	}

	if err := c.Member.CRLs.Change(c.Request().Context(), c.Caller(), slot, fp, change); err != nil {
		return c.ShowAgain(f, model.FieldOf(err), err, showCRL)
	}
	return crlDone(c, said)
}

const publishCRL = "Download it, and replace the copies that you publish elsewhere."

// A SignCRLView is the data of the form that signs a new CRL.
type SignCRLView struct {
	issuing.CRLPlan
	Path string
}

func signCRLPage(c *base.Call) error {
	slot, fp := c.KeyInPath()
	st, err := c.Member.CRLs.Status(slot, fp)
	if err != nil {
		return err
	}
	plan, err := c.Member.CRLs.Preview(c.Request().Context(), c.Actor, slot, fp)
	if err != nil {
		return c.ShowAgain(&base.Form{Name: "sign", Status: http.StatusConflict}, "", err, showCRL)
	}
	return c.Show(base.Page{Name: "crlsign", Title: "Review CRL", Nav: "/keys", Crumbs: crlCrumbs(st),
		Data: SignCRLView{plan, paths.CRL(slot, fp)}})
}

func signCRL(c *base.Call) error {
	f := c.ReadForm("sign")
	slot, fp := c.KeyInPath()
	plan, err := c.Member.CRLs.Sign(c.Request().Context(), c.Caller(), slot, fp, f.Text("planned"))
	if err != nil {
		return c.ShowAgain(f, "", err, showCRL)
	}
	return crlDone(c, "The CRL with the number "+plan.Number+" was signed. "+publishCRL)
}

func downloadCRL(c *base.Call) error {
	if err := httpserve.CheckDownload(c.Console.Node, api.DownloadCRL.Operation); err != nil {
		return err
	}

	slot, fp := c.KeyInPath()
	get := c.Member.CRLs.Current
	if c.QueryParam("outdated") == "yes" {
		get = c.Member.CRLs.Last
	}
	list, err := get(slot, fp)
	if err != nil {
		return err
	}

	label, _ := issuing.KeyLabel(c.Member.State(), slot, fp)
	if strings.HasSuffix(c.Path(), ".pem") {
		httpserve.Attach(c, fileName(label)+".crl.pem")
		return c.Blob(http.StatusOK, "application/x-pem-file", issuing.CRLPEM(list.DER))
	}
	httpserve.Attach(c, fileName(label)+".crl")
	return c.Blob(http.StatusOK, api.CRLType, list.DER)
}

// publicCRL serves FINGERPRINT.crl and FINGERPRINT.pem to anyone. Its errors are fixed words.
func publicCRL(c *base.Call) error {
	fp, ending, _ := strings.Cut(c.Param("file"), ".")
	if c.Member == nil {
		return c.String(http.StatusServiceUnavailable, "this node is not ready\n")
	}

	list, err := c.Member.CRLs.Public(fp)
	if errors.Is(err, model.NotFound) || (ending != "crl" && ending != "pem") {
		return c.String(http.StatusNotFound, "there is no revocation list at this address\n")
	}
	if _, behind := c.Member.Rejoining(); err != nil || behind {
		return c.String(http.StatusServiceUnavailable, "this node does not know the current revocation list\n")
	}

	content := list.DER
	kind := api.CRLType
	if ending == "pem" {
		content = issuing.CRLPEM(content)
		kind = "application/x-pem-file"
	}

	h := c.Response().Header()
	h.Set("Content-Type", kind)
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", strconv.Quote(keyforms.SHA256(content)))
	http.ServeContent(c.Response(), c.Request(), "", time.Time{}, bytes.NewReader(content))
	return nil
}
