package webconf

import (
	"bytes"
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/webconf/paths"
)

const crlRoute = "/coverage/:label/:fingerprint/crl"

func crlRoutes() []route {
	return []route{
		getRoute(crlRoute, cluster.MayView, crlPage).forwardable(),
		postRoute(crlRoute, cluster.MayManageKeys, changeCRL).forwardable(),
		getRoute(crlRoute+"/revoke", cluster.MayManageKeys, revokePage).forwardable(),
		postRoute(crlRoute+"/revoke", cluster.MayManageKeys, revokeCertificate).forwardable().confirms(lossKinds...),
		getRoute(crlRoute+"/sign", cluster.MayManageKeys, signCRLPage).forwardable(),
		postRoute(crlRoute+"/sign", cluster.MayManageKeys, signCRL).forwardable(),
		postRoute(crlRoute+"/import", cluster.MayManageKeys, importCRL).limit(4 * api.MaxCRLFile).forwardable(), // so that the form can name the limit
		postRoute(crlRoute+"/confirm", cluster.MayManageKeys, confirmCRL).forwardable(),
		getRoute(crlRoute+"/list.crl", cluster.MayView, downloadCRL).forwardable(),
		getRoute(crlRoute+"/list.pem", cluster.MayView, downloadCRL).forwardable(),
		getRoute("/crl/:file", public, publicCRL),
		headRoute("/crl/:file", public, publicCRL),
	}
}

type crlView struct {
	issuing.CRLStatus
	Path     string // of the page
	Signer   string // the page on a node where the key can sign; empty if there is none
	WhoOpens string
	URL      string           // of the public list on this node
	Revoked  *issuing.Revoked // of the CA's own certificate
	TooLong  bool             // see cluster.CRL
	Values   *form            // of the settings
	Issued   listing.List[issuing.Issued]
}

// Mark returns the state of the list. It is good only if the list is known to be the latest, valid and complete.
func (v crlView) Mark() words.Mark { return crlMark(v.CRLStatus) }

func crlMark(s issuing.CRLStatus) words.Mark {
	switch {
	case !s.Settings.On && s.Unlisted > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Off, and lacks " + words.Plural(s.Unlisted, "revocation")}
	case !s.Settings.On:
		return words.Mark{}
	case s.Unconfirmed:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "May be outdated"}
	case s.Current == nil:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "No CRL yet"}
	case s.Current.Expired:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Expired"}
	case s.KeyGone:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Last CRL: the key is gone"}
	case s.CAInvalid:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "No valid CA certificate"}
	case s.Unlisted > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Lacks " + words.Plural(s.Unlisted, "revocation")}
	case s.Current.Due:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "New CRL due"}
	case s.Uncovered > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Does not cover " + words.Plural(s.Uncovered, "revoked certificate")}
	}
	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Current"}
}

func crlPage(c *call) error { return showCRL(c, nil) }

func showCRL(c *call, f *form) error {
	slot, fp := c.theKey()
	st, err := c.m.CRLs.Status(slot, fp)
	if err != nil {
		return err
	}
	s := c.glance()
	v := crlView{CRLStatus: st, Path: paths.CRL(slot, fp), WhoOpens: s.WhoOpens(slot, fp), Revoked: s.RevokedKey(slot, fp),
		TooLong: s.State.CRLs[fp].TooLong(), Values: f.Of("settings")}
	r, err := c.listing(v.Path)
	if err != nil {
		return err
	}
	v.Issued = listing.New(r, st.Certificates, coverageRows)
	if node := signerOf(s, slot, fp); node != "" {
		v.Signer = pathOn(s.Node, node, v.Path)
	}
	if st.Path != "" {
		v.URL = strings.TrimSuffix(c.srv.node.WebURL(), "/") + st.Path
	}
	if v.Values == nil {
		v.Values = newForm("settings", map[string]string{"days": strconv.Itoa(cmp.Or(st.Settings.Days, issuing.DefaultCRLDays))})
		for field, set := range map[string]bool{"public": st.Settings.Public, "automatic": st.Settings.Automatic} {
			if set {
				v.Values.Values.Set(field, "yes")
			}
		}
	}
	return c.show(page{Name: "crl", Title: "CRL of " + st.Label, Nav: "/keys", Crumbs: crlCrumbs(st)[:1], Form: f, Data: v})
}

// signerOf returns a node on which a key can sign, this one if possible, or "".
func signerOf(s *situation.Situation, slot, fp string) string {
	return activeOn(s, slot, slices.DeleteFunc(slices.Clone(s.Names()), func(node string) bool {
		_, has := s.State.Keys[slot][node].Keys[fp]
		return !has
	}))
}

func crlCrumbs(st issuing.CRLStatus) []crumb {
	return []crumb{{"Key " + st.Label, paths.Key(st.Slot, st.Fingerprint)}, {"CRL", paths.CRL(st.Slot, st.Fingerprint)}}
}

// crlDone returns to the page of the list with a sentence.
func (c *call) crlDone(said string) error { return c.done(paths.CRL(c.theKey()), said) }

func changeCRL(c *call) error {
	f := c.readForm("settings")
	slot, fp := c.theKey()
	change, said := issuing.CRLChange{On: new(false)}, "Keyferry no longer signs or serves the CRLs of this key."
	if !f.Values.Has("off") {
		days, err := strconv.Atoi(f.text("days"))
		if err != nil {
			f.fail("days", "Enter a number of days.")
			return showCRL(c, f)
		}
		change = issuing.CRLChange{On: new(true), Days: &days, Public: new(f.text("public") != ""), Automatic: new(f.text("automatic") != "")}
		said = "The settings were saved."
	}
	if err := c.m.CRLs.Change(c.Request().Context(), c.actor, slot, fp, change); err != nil {
		return c.again(f, cluster.FieldOf(err), err, showCRL)
	}
	return c.crlDone(said)
}

// readFileForm reads a form with a file, or with its text in the field "text". It leaves the content there in PEM, so that a preview or an
// approval can send it again.
func (c *call) readFileForm(name string) (*form, []byte) {
	f := c.readForm(name)
	content := c.fileOrText(f, "text")
	f.Values.Set("text", string(identity.PEM(content)))
	if f.dropPrivateKey("text"); !strings.HasPrefix(f.text("text"), "-----BEGIN") {
		f.Values.Del("text")
	}
	return f, content
}

const publishCRL = "Download it, and replace the copies that you publish elsewhere."

type signCRLView struct {
	issuing.CRLPlan
	Path string
}

func signCRLPage(c *call) error {
	slot, fp := c.theKey()
	st, err := c.m.CRLs.Status(slot, fp)
	if err != nil {
		return err
	}
	plan, err := c.m.CRLs.Preview(c.Request().Context(), c.actor, slot, fp)
	if err != nil {
		return c.again(&form{Name: "sign", status: http.StatusConflict}, "", err, showCRL)
	}
	return c.show(page{Name: "crlsign", Title: "Review CRL", Nav: "/keys", Crumbs: crlCrumbs(st),
		Data: signCRLView{plan, paths.CRL(slot, fp)}})
}

func signCRL(c *call) error {
	f := c.readForm("sign")
	slot, fp := c.theKey()
	plan, err := c.m.CRLs.Sign(c.Request().Context(), c.actor, slot, fp, f.text("planned"))
	if err != nil {
		return c.again(f, "", err, showCRL)
	}
	return c.crlDone("The CRL with the number " + plan.Number + " was signed. " + publishCRL)
}

func downloadCRL(c *call) error {
	slot, fp := c.theKey()
	list, err := c.m.CRLs.Current(slot, fp)
	if err != nil {
		return err
	}
	label, _ := issuing.KeyLabel(c.m.State(), slot, fp)
	if strings.HasSuffix(c.Path(), ".pem") {
		httpserve.Attach(c, fileName(label)+".crl.pem")
		return c.Blob(http.StatusOK, "application/x-pem-file", issuing.CRLPEM(list.DER))
	}
	httpserve.Attach(c, fileName(label)+".crl")
	return c.Blob(http.StatusOK, api.CRLType, list.DER)
}

// publicCRL serves FINGERPRINT.crl and FINGERPRINT.pem to anyone. Its errors are fixed words.
func publicCRL(c *call) error {
	fp, ending, _ := strings.Cut(c.Param("file"), ".")
	if c.m == nil {
		return c.String(http.StatusServiceUnavailable, "this node is not ready\n")
	}
	list, err := c.m.CRLs.Public(fp)
	if errors.Is(err, cluster.NotFound) || ending != "crl" && ending != "pem" {
		return c.String(http.StatusNotFound, "there is no revocation list at this address\n")
	}
	if _, behind := c.m.Rejoining(); err != nil || behind {
		return c.String(http.StatusServiceUnavailable, "this node does not know the current revocation list\n")
	}
	content, kind := list.DER, api.CRLType
	if ending == "pem" {
		content, kind = issuing.CRLPEM(content), "application/x-pem-file"
	}
	h := c.Response().Header()
	h.Set("Content-Type", kind)
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", strconv.Quote(keyforms.SHA256(content)))
	http.ServeContent(c.Response(), c.Request(), "", time.Time{}, bytes.NewReader(content))
	return nil
}
