package certpages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of certificates and CRLs.
func Routes() []base.Route {
	return slices.Concat(certificateRoutes(), crlRoutes())
}

func certificateRoutes() []base.Route {
	return []base.Route{
		base.Get("/certificates", model.MayView, certificatesPage).Forwardable(),

		base.Get("/coverage/:label/:fingerprint/certificate", model.MayView, certifyPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate", model.MayManageKeys, certifyKey).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/preview", model.MayManageKeys, previewCertificate).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/request.csr", model.MayManageKeys, downloadRequest).Forwardable(),
		base.Get("/coverage/:label/:fingerprint/certificate/:file", model.MayView, certificateFile).Forwardable(),

		base.Post("/coverage/:label/:fingerprint/certificate/import", model.MayManageKeys, importCertificate).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/put-back", model.MayManageKeys, revertCertificate).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/loss", model.MayManageKeys, confirmCertificateLoss).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/write", model.MayManageKeys, writeCertificate),

		base.Post("/coverage/:label/:fingerprint/certificate/sign", model.MayManageKeys, signRequest).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/sign/preview", model.MayManageKeys, previewSigning).Forwardable(),
		base.Get("/coverage/:label/:fingerprint/certificate/kept/:file", model.MayView, certificateRecordFile).Forwardable(),
	}
}

func crlRoutes() []base.Route {
	return []base.Route{
		base.Get(crlRoute, model.MayView, crlPage).Forwardable(),
		base.Post(crlRoute, model.MayManageKeys, changeCRL).Forwardable(),
		base.Get(crlRoute+"/sign", model.MayManageKeys, signCRLPage).Forwardable(),
		base.Post(crlRoute+"/sign", model.MayManageKeys, signCRL).Forwardable(),
		base.Get(crlRoute+"/list.crl", model.MayView, downloadCRL).Forwardable(),
		base.Get(crlRoute+"/list.pem", model.MayView, downloadCRL).Forwardable(),
		base.Get("/crl/:file", base.Public, publicCRL),
		base.Head("/crl/:file", base.Public, publicCRL),

		base.Get(crlRoute+"/revoke", model.MayManageKeys, revokePage).Forwardable(),
		base.Post(crlRoute+"/revoke", model.MayManageKeys, revokeCertificate).Forwardable(),
		base.Post(crlRoute+"/import", model.MayManageKeys, importCRL).Limit(4 * api.MaxCRLFile).Forwardable(), // so that the form can name the limit
		base.Post(crlRoute+"/confirm", model.MayManageKeys, confirmCRL).Forwardable(),

		base.Get("/watched-crls", model.MayView, watchedPage).Forwardable(),
		base.Post("/watched-crls", model.MayManageKeys, watchCRL).Limit(4 * api.MaxCRLFile).Forwardable(),
		base.Post("/watched-crls/stop", model.MayManageKeys, unwatchCRL).Forwardable(),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"detailParts": detailParts,
		"shortDetail": shortDetail,
	}
}
