package apiserver

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pki/certs"
)

func certificateRoutes() []route {
	return []route{
		handle(api.ListCertificates, listCertificates),
		handle(api.GetCertificate, getCertificate),
		handle(api.CreateCertificate, createCertificate),
		handle(api.PreviewCertificate, previewCertificate),
		handle(api.CreateCSR, createCSR),
		handle(api.SignCSR, signCSR),
		handle(api.PreviewCSR, previewCSR),
		handle(api.ImportCertificate, importCertificate),
		handle(api.PutCertificateBack, putCertificateBack),
		handle(api.WriteCertificate, writeCertificate),
	}
}

func getCertificate(c *call, q api.KeyRef) (issuing.Status, error) {
	fp, err := c.findKey(q)
	if err != nil {
		return issuing.Status{}, err
	}
	return c.m.Issuing.Status(c.ctx, q.Slot, fp)
}

// resolveOrder returns the fingerprint of the key, and the order with the fingerprint of its issuer.
func (c *call) resolveOrder(q api.CertificateOrder) (fingerprint string, o issuing.CertifyRequest, err error) {
	o = q.Merged()
	if fingerprint, err = c.findKey(q.KeyRef); err == nil && o.IssuerKey != "" {
		o.IssuerSlot = cmp.Or(o.IssuerSlot, q.Slot)
		o.IssuerKey, err = c.m.Keys.Find(o.IssuerSlot, o.IssuerKey)
	}
	if err == nil && o.Like != "" {
		o.Like, err = c.m.Keys.Find(q.Slot, o.Like)
	}
	return fingerprint, o, err
}

// resolveSigning returns the fingerprint of the CA key, and what it is to sign.
func (c *call) resolveSigning(q api.SignCSRRequest) (fingerprint string, s issuing.Signing, err error) {
	s = q.Signing
	if fingerprint, err = c.findKey(q.KeyRef); err == nil && s.Link != "" {
		s.Link, err = c.m.Keys.Find(q.Slot, s.Link)
	}
	return fingerprint, s, err
}

func createCertificate(c *call, q api.CertificateOrder) (issuing.Certified, error) {
	fp, order, err := c.resolveOrder(q)
	if err != nil {
		return issuing.Certified{}, err
	}
	plan, err := c.m.Issuing.Certify(c.ctx, c.caller(), q.Slot, fp, order)
	if err != nil {
		return issuing.Certified{}, err
	}
	status, err := c.m.Issuing.Status(c.ctx, q.Slot, fp)
	return issuing.Certified{Status: status, Remarks: plan.Remarks}, err
}

func previewCertificate(c *call, q api.CertificateOrder) (issuing.Plan, error) {
	fp, order, err := c.resolveOrder(q)
	if err != nil {
		return issuing.Plan{}, err
	}
	return c.m.Issuing.Preview(c.ctx, c.caller(), q.Slot, fp, order)
}

func createCSR(c *call, q api.CertificateOrder) (api.CreateCSRResponse, error) {
	fp, order, err := c.resolveOrder(q)
	if err != nil {
		return api.CreateCSRResponse{}, err
	}
	der, err := c.m.Issuing.Request(c.ctx, c.caller(), q.Slot, fp, order.CertificateSpec)
	return api.CreateCSRResponse{Request: certs.RequestPEM(der)}, err
}

func signCSR(c *call, q api.SignCSRRequest) (issuing.Signed, error) {
	fp, signing, err := c.resolveSigning(q)
	if err != nil {
		return issuing.Signed{}, err
	}
	return c.m.Issuing.SignRequest(c.ctx, c.caller(), q.Slot, fp, signing)
}

func previewCSR(c *call, q api.SignCSRRequest) (issuing.Plan, error) {
	fp, signing, err := c.resolveSigning(q)
	if err != nil {
		return issuing.Plan{}, err
	}
	return c.m.Issuing.PreviewSigning(c.ctx, c.caller(), q.Slot, fp, signing)
}

func importCertificate(c *call, q api.ImportCertificateRequest) (issuing.Status, error) {
	s, err := c.replaceCertificate(q.KeyRef, func(fp string) error {
		return c.m.Issuing.ImportWith(c.ctx, c.caller(), q.Slot, fp, q.File, q.Consent)
	})
	if err == nil {
		s.LeftOut = issuing.LeftOut(q.File, s.ChainPEM())
	}
	return s, err
}

func putCertificateBack(c *call, q api.PutCertificateBackRequest) (issuing.Status, error) {
	return c.replaceCertificate(q.KeyRef, func(fp string) error {
		return c.m.Issuing.PutBack(c.ctx, c.caller(), q.Slot, fp, q.SHA256, q.Consent)
	})
}

func writeCertificate(c *call, q api.WriteCertificateRequest) (issuing.Status, error) {
	return c.replaceCertificate(q.KeyRef, func(fp string) error {
		return c.m.Issuing.WriteCertificate(c.ctx, c.caller(), q.Slot, fp, q.ManagementKey)
	})
}

// replaceCertificate calls replace and returns the key's new status. A missing confirmation gets its own error code.
func (c *call) replaceCertificate(key api.KeyRef, replace func(fingerprint string) error) (issuing.Status, error) {
	fp, err := c.findKey(key)
	if err == nil {
		err = replace(fp)
	}
	if u, ok := errors.AsType[*issuing.Unconfirmed](err); ok {
		err = httperr.New(http.StatusConflict, api.Unconfirmed, `%w. To proceed, repeat it with --confirm, or with "confirm": true in the API`, u)
	}
	if err != nil {
		return issuing.Status{}, err
	}
	return c.m.Issuing.Status(c.ctx, key.Slot, fp)
}
