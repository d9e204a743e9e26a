package apiserver

import (
	"net/http"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

func crlRoutes() []route {
	return []route{
		handle(api.GetCRL, getCRL),
		handle(api.SetCRL, setCRL),
		handle(api.RevokeCertificate, revokeCertificate),
		handle(api.PreviewRevocation, previewRevocation),
		handle(api.SignCRL, signCRL),
		handle(api.PreviewCRL, previewCRL),
		handle(api.ImportCRL, importCRL),
		handle(api.PreviewCRLImport, previewCRLImport),
		handle(api.ConfirmCRL, confirmCRL),
		handleFile(api.DownloadCRL, downloadCRL),
		handle(api.ListWatchedCRLs, listWatchedCRLs),
		handle(api.WatchCRL, watchCRL),
		handle(api.UnwatchCRL, unwatchCRL),
	}
}

// changeCRL calls change with the fingerprint of a key, and returns the status of its list afterwards.
func (c *call) changeCRL(key api.KeyRef, change func(fingerprint string) error) (issuing.CRLStatus, error) {
	fp, err := c.findKeyOrAbsent(key) // the list of a destroyed key can be shown and switched off
	if err == nil {
		err = change(fp)
	}
	if err != nil {
		return issuing.CRLStatus{}, err
	}
	return c.m.CRLs.Status(key.Slot, fp)
}

func getCRL(c *call, q api.KeyRef) (issuing.CRLStatus, error) {
	return c.changeCRL(q, func(string) error { return nil })
}

func setCRL(c *call, q api.SetCRLRequest) (issuing.CRLStatus, error) {
	return c.changeCRL(q.KeyRef, func(fp string) error { return c.m.CRLs.Change(c.ctx, c.caller(), q.Slot, fp, q.CRLChange) })
}

func confirmCRL(c *call, q api.KeyRef) (issuing.CRLStatus, error) {
	return c.changeCRL(q, func(fp string) error { return c.m.CRLs.Confirm(c.ctx, c.caller(), q.Slot, fp) })
}

func revokeCertificate(c *call, q api.RevokeCertificateRequest) (r api.CRLResult, err error) {
	r.CRL, err = c.changeCRL(q.KeyRef, func(fp string) (err error) {
		r.Review, r.Number, err = c.m.CRLs.Revoke(c.ctx, c.caller(), q.Slot, fp, q.Revoking)
		return err
	})
	return r, err
}

func signCRL(c *call, q api.SignCRLRequest) (r api.CRLResult, err error) {
	r.CRL, err = c.changeCRL(q.KeyRef, func(fp string) error {
		plan, err := c.m.CRLs.Sign(c.ctx, c.caller(), q.Slot, fp, q.Planned)
		r.Review = plan.Review
		r.Number = plan.Number
		return err
	})
	return r, err
}

func importCRL(c *call, q api.ImportCRLRequest) (r api.CRLResult, err error) {
	r.CRL, err = c.changeCRL(q.KeyRef, func(fp string) (err error) {
		r.Review, err = c.m.CRLs.ImportAll(c.ctx, c.caller(), q.Slot, fp, q.Importing)
		return err
	})
	return r, err
}

func previewRevocation(c *call, q api.RevokeCertificateRequest) (issuing.Review, error) {
	fp, err := c.findKey(q.KeyRef)
	if err != nil {
		return issuing.Review{}, err
	}
	return c.m.CRLs.PreviewRevoke(c.ctx, c.actor, q.Slot, fp, q.Revoking)
}

func previewCRLImport(c *call, q api.ImportCRLRequest) (issuing.Review, error) {
	fp, err := c.findKeyOrAbsent(q.KeyRef)
	if err != nil {
		return issuing.Review{}, err
	}
	return c.m.CRLs.PreviewImport(q.Slot, fp, q.Importing)
}

func previewCRL(c *call, q api.KeyRef) (issuing.CRLPlan, error) {
	fp, err := c.findKey(q)
	if err != nil {
		return issuing.CRLPlan{}, err
	}
	return c.m.CRLs.Preview(c.ctx, c.actor, q.Slot, fp)
}

func downloadCRL(c *call, q api.DownloadCRLRequest) error {
	fp, err := c.findKeyOrAbsent(q.KeyRef)
	if err != nil {
		return err
	}

	get := c.m.CRLs.Current
	if q.Outdated {
		get = c.m.CRLs.Last
	}
	list, err := get(q.Slot, fp)
	if err != nil {
		return err
	}
	httpserve.Attach(c.http, acts.Short(fp)+".crl")
	return c.http.Blob(http.StatusOK, api.CRLType, list.DER)
}
