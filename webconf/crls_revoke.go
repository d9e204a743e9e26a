package webconf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
)

type revokeView struct {
	issuing.CRLStatus
	Path     string
	Reasons  []choice
	Target   *issuing.Issued // that the address names; its form is the review
	Review   *issuing.Review // of a file; nil until the form is complete
	Signs    bool            // this node can sign the next list at once
	WhoOpens string
}

func revokePage(c *call) error {
	f := newForm("revoke", map[string]string{"serial": c.QueryParam("serial")})
	v, err := c.newRevokeView(f)
	if err != nil {
		return err
	}
	if slot := c.QueryParam("slot"); v.Target == nil && slot != "" && c.may(cluster.MayView, slot) { // another program has signed it for a key here
		if st, err := c.m.Issuing.Status(c.Request().Context(), slot, c.QueryParam("key")); err == nil && len(st.Chain) > 0 {
			f.Values.Set("text", st.Chain[0].PEM)
		}
	}
	return c.showRevoke(f, v)
}

func (c *call) newRevokeView(f *form) (revokeView, error) {
	slot, fp := c.theKey()
	st, err := c.m.CRLs.Status(slot, fp)
	if err != nil {
		return revokeView{}, err
	}
	s := c.glance()
	l, err := s.State.CRLOf(slot, fp)
	v := revokeView{CRLStatus: st, Path: paths.CRL(slot, fp), WhoOpens: s.WhoOpens(slot, fp),
		Signs: signerOf(s, slot, fp) == s.Node && !s.State.Unconfirmed(l) && s.State.Protocol() >= cluster.ProtocolLongCRLs}
	for _, r := range issuing.Reasons {
		v.Reasons = append(v.Reasons, choice{Value: r.Name, Words: fmt.Sprintf("%s (%s)", r.Words, r.Name)})
	}
	if at := slices.IndexFunc(st.Certificates, func(i issuing.Issued) bool { return i.Serial == f.text("serial") }); at >= 0 {
		v.Target = &st.Certificates[at]
	}
	return v, err
}

func (c *call) showRevoke(f *form, v revokeView) error {
	return c.show(page{Name: "crlrevoke", Title: "Revoke certificate", Nav: "/keys", Crumbs: crlCrumbs(v.CRLStatus), Form: f, Data: v})
}

// revokeCertificate carries out a revocation that was reviewed, and otherwise shows its review.
func revokeCertificate(c *call) error {
	f, file := c.readFileForm("revoke")
	v, err := c.newRevokeView(f)
	if err != nil {
		return err
	}
	ctx := c.Request().Context()
	r := issuing.SignedRevoking{Revoking: issuing.Revoking{Serial: f.text("serial"), File: file, Reason: f.text("reason")}, SwitchOn: f.text("switch_on") != ""}
	if v.Target != nil {
		r.Serial = issuing.SerialArgument(r.Serial)
	}
	var review issuing.Review
	var number string
	switch reviewed := f.text("reviewed") != ""; {
	case r.Serial == "" && len(file) == 0:
		f.fail("file", "Choose the file of the certificate, or paste its text.")
		return c.showRevoke(f, v)
	case !reviewed && r.SwitchOn:
		review, err = c.m.CRLs.PreviewRevokeAndSign(ctx, c.actor, v.Slot, v.Fingerprint, r)
	case !reviewed:
		review, err = c.m.CRLs.PreviewRevoke(v.Slot, v.Fingerprint, r.Revoking)
	case f.text("sign") != "":
		if _, number, err = c.m.CRLs.RevokeAndSign(ctx, c.actor, v.Slot, v.Fingerprint, r); err == nil {
			return c.crlDone("The certificate was revoked, and the CRL with the number " + number + " was signed. " + publishCRL)
		}
	default:
		if _, err = c.m.CRLs.Revoke(ctx, c.actor, v.Slot, v.Fingerprint, r.Revoking); err == nil {
			return c.crlDone("The certificate was revoked. Programs learn of it from the next CRL.")
		}
	}
	if err != nil {
		return c.again(f, strings.TrimPrefix(issuing.Field(err), "serial"), err, func(c *call, f *form) error { return c.showRevoke(f, v) })
	}
	v.Review = &review
	return c.showRevoke(f, v)
}
