package certpages

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A RevokeView is the data of the form that revokes a certificate.
type RevokeView struct {
	issuing.CRLStatus
	Path     string
	Reasons  []base.Choice
	Target   *issuing.Issued // the recorded certificate whose serial number was given
	Signs    bool            // this node can sign the next list at once
	WhoOpens string          // as in CRLView

	Next       model.CRLSettings // of the next list
	NextUpdate time.Time         // of that list, if it is signed now
}

func revokePage(c *base.Call) error {
	f := base.NewForm("revoke", map[string]string{"serial": c.QueryParam("serial")})
	v, err := newRevokeView(c, f)
	if err != nil {
		return err
	}

	// The certificate is not among those that Keyferry has recorded, so another program has signed it. If it belongs to a key of this cluster
	// that the user may see, fill in its text.
	if slot := c.QueryParam("slot"); v.Target == nil && slot != "" && c.May(model.MayView, slot) {
		if st, err := c.Member.Issuing.Status(c.Request().Context(), slot, c.QueryParam("key")); err == nil && len(st.Chain) > 0 {
			f.Values.Set("text", st.Chain[0].PEM)
		}
	}
	return showRevoke(c, f, v)
}

func newRevokeView(c *base.Call, f *base.Form) (RevokeView, error) {
	slot, fp := c.KeyInPath()
	st, err := c.Member.CRLs.Status(slot, fp)
	if err != nil {
		return RevokeView{}, err
	}

	s := c.Glance()
	l, err := s.State.CRLOf(slot, fp)
	if err != nil {
		return RevokeView{}, err
	}

	v := RevokeView{CRLStatus: st, Path: paths.CRL(slot, fp), WhoOpens: s.WhoOpens(slot, fp), Next: settingsOf(st)}
	v.Signs = signerOf(s, slot, fp) == s.Node && !st.Unconfirmed && (l.Settings.On || c.Member.CRLs.SwitchesOn(l))
	v.NextUpdate = s.Now.AddDate(0, 0, v.Next.Days)

	if at := slices.IndexFunc(st.Certificates, func(i issuing.Issued) bool { return i.Serial == f.Text("serial") }); at >= 0 {
		v.Target = &st.Certificates[at]
	}

	for _, r := range issuing.Reasons {
		if v.Target == nil || r.Fits(*v.Target) {
			v.Reasons = append(v.Reasons, base.Choice{Value: r.Name, Words: fmt.Sprintf("%s (%s)", r.Words, r.Name)})
		}
	}
	return v, nil
}

func showRevoke(c *base.Call, f *base.Form, v RevokeView) error {
	return c.Show(base.Page{Name: "crlrevoke", Title: "Revoke certificate", Nav: "/keys", Crumbs: crlCrumbs(v.CRLStatus), Form: f, Data: v})
}

func revokeCertificate(c *base.Call) error {
	f, file := readFileForm(c, "revoke")
	v, err := newRevokeView(c, f)
	if err != nil {
		return err
	}

	r := issuing.Revoking{Serial: f.Text("serial"), File: file, Reason: f.Text("reason"), Sign: new(f.Text("later") == "")}
	if v.Target != nil {
		r.Serial = issuing.SerialArgument(r.Serial)
	}

	if r.Serial == "" && len(file) == 0 {
		f.Fail("file", "Choose the file of the certificate, or paste its text.")
		return showRevoke(c, f, v)
	}
	if f.Text("reviewed") == "" { // the form has this field, and a script without it has always got a page and no revocation
		return showRevoke(c, f, v)
	}

	_, number, err := c.Member.CRLs.Revoke(c.Request().Context(), c.Caller(), v.Slot, v.Fingerprint, r)
	_, unpublished := errors.AsType[*issuing.Unpublished](err)
	switch {
	case unpublished: // the page of the list says why, and offers the next step
		return c.ShowAgain(&base.Form{Name: "sign", Status: http.StatusConflict}, "", err, showCRL)
	case err != nil:
		return c.ShowAgain(f, strings.TrimPrefix(issuing.Field(err), "serial"), err, func(c *base.Call, f *base.Form) error { return showRevoke(c, f, v) })
	case number == "":
		return crlDone(c, "The certificate was revoked. No new CRL was signed.")
	}
	return crlDone(c, "The certificate was revoked, and the CRL with the number "+number+" was signed. "+publishCRL)
}
