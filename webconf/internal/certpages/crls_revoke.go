package certpages

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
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

	Days       int       // for which the next list is valid
	NextUpdate time.Time // of that list, if it is signed now
}

func revokePage(c *base.Call) error {
	f := base.NewForm("revoke", map[string]string{"serial": c.QueryParam("serial"), "sign": "yes"})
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
	v := RevokeView{CRLStatus: st, Path: paths.CRL(slot, fp), WhoOpens: s.WhoOpens(slot, fp),
		Signs: signerOf(s, slot, fp) == s.Node && !s.State.Unconfirmed(l)}
	v.Days = daysIn(settingsForm("revoke", st))
	if !st.Settings.On && daysIn(f) > 0 {
		v.Days = daysIn(f)
	}
	v.NextUpdate = s.Now.AddDate(0, 0, v.Days)

	if at := slices.IndexFunc(st.Certificates, func(i issuing.Issued) bool { return i.Serial == f.Text("serial") }); at >= 0 {
		v.Target = &st.Certificates[at]
	}

	for _, r := range issuing.Reasons {
		if v.Target == nil || r.Fits(*v.Target) {
			v.Reasons = append(v.Reasons, base.Choice{Value: r.Name, Words: fmt.Sprintf("%s (%s)", r.Words, r.Name)})
		}
	}
	return v, err
}

// daysIn returns the validity of a list that a form has, or 0 if it has none that is allowed.
func daysIn(f *base.Form) int {
	days, err := strconv.Atoi(f.Text("days"))
	if err != nil || days < 1 || days > model.MaxCRLDays {
		return 0
	}
	return days
}

func showRevoke(c *base.Call, f *base.Form, v RevokeView) error {
	if !f.Values.Has("days") {
		maps.Copy(f.Values, settingsForm("revoke", v.CRLStatus).Values)
	}
	return c.Show(base.Page{Name: "crlrevoke", Title: "Revoke certificate", Nav: "/keys", Crumbs: crlCrumbs(v.CRLStatus), Form: f, Data: v})
}

func revokeCertificate(c *base.Call) error {
	f, file := readFileForm(c, "revoke")
	v, err := newRevokeView(c, f)
	if err != nil {
		return err
	}

	ctx := c.Request().Context()
	r := issuing.SignedRevoking{Revoking: issuing.Revoking{Serial: f.Text("serial"), File: file, Reason: f.Text("reason")}, SwitchOn: f.Text("switch_on") != ""}
	r.Days = daysIn(f)
	r.Automatic = f.Text("automatic") != ""
	if v.Target != nil {
		r.Serial = issuing.SerialArgument(r.Serial)
	}

	var number string
	switch {
	case r.Serial == "" && len(file) == 0:
		f.Fail("file", "Choose the file of the certificate, or paste its text.")
		return showRevoke(c, f, v)
	case f.Values.Has("days") && r.Days == 0:
		f.Fail("days", "Enter a number of days between 1 and %d.", model.MaxCRLDays)
		return showRevoke(c, f, v)
	case f.Text("reviewed") == "": // the form has this field, and a script without it has always got a page and no revocation
		return showRevoke(c, f, v)
	case f.Text("sign") != "":
		_, number, err = c.Member.CRLs.RevokeAndSign(ctx, c.Caller(), v.Slot, v.Fingerprint, r)
	default:
		_, err = c.Member.CRLs.Revoke(ctx, c.Caller(), v.Slot, v.Fingerprint, r.Revoking)
	}

	if err != nil {
		return c.ShowAgain(f, strings.TrimPrefix(issuing.Field(err), "serial"), err, func(c *base.Call, f *base.Form) error { return showRevoke(c, f, v) })
	}
	if number == "" {
		return crlDone(c, "The certificate was revoked. Programs learn of it from the next CRL.")
	}
	return crlDone(c, "The certificate was revoked, and the CRL with the number "+number+" was signed. "+publishCRL)
}
