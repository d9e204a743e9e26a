package certpages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of certificates and CRLs.
func Routes() []base.Route {
	return slices.Concat(certificateRoutes(), crlRoutes())
}

func certificateRoutes() []base.Route {
	return []base.Route{
		base.Get("/certificates", fsm.MayView, certificatesPage).Forwardable(),

		base.Get("/coverage/:label/:fingerprint/certificate", fsm.MayView, certifyPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate", fsm.MayManageKeys, certifyKey).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/preview", fsm.MayManageKeys, previewCertificate).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/request.csr", fsm.MayManageKeys, downloadRequest).Forwardable(),
		base.Get("/coverage/:label/:fingerprint/certificate/:file", fsm.MayView, certificateFile).Forwardable(),

		base.Post("/coverage/:label/:fingerprint/certificate/import", fsm.MayManageKeys, importCertificate).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/put-back", fsm.MayManageKeys, revertCertificate).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/loss", fsm.MayManageKeys, confirmCertificateLoss).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/write", fsm.MayManageKeys, writeCertificate),

		base.Post("/coverage/:label/:fingerprint/certificate/sign", fsm.MayManageKeys, signRequest).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/sign/preview", fsm.MayManageKeys, previewSigning).Forwardable(),
		base.Get("/coverage/:label/:fingerprint/certificate/kept/:file", fsm.MayView, certificateRecordFile).Forwardable(),
	}
}

func crlRoutes() []base.Route {
	return []base.Route{
		base.Get(crlRoute, fsm.MayView, crlPage).Forwardable(),
		base.Post(crlRoute, fsm.MayManageKeys, changeCRL).Forwardable(),
		base.Get(crlRoute+"/sign", fsm.MayManageKeys, signCRLPage).Forwardable(),
		base.Post(crlRoute+"/sign", fsm.MayManageKeys, signCRL).Forwardable(),
		base.Get(crlRoute+"/list.crl", fsm.MayView, downloadCRL).Forwardable(),
		base.Get(crlRoute+"/list.pem", fsm.MayView, downloadCRL).Forwardable(),
		base.Get("/crl/:file", base.Public, publicCRL),
		base.Head("/crl/:file", base.Public, publicCRL),

		base.Get(crlRoute+"/revoke", fsm.MayManageKeys, revokePage).Forwardable(),
		base.Post(crlRoute+"/revoke", fsm.MayManageKeys, revokeCertificate).Forwardable(),
		base.Post(crlRoute+"/import", fsm.MayManageKeys, importCRL).Limit(4 * api.MaxCRLFile).Forwardable(), // so that the form can name the limit
		base.Post(crlRoute+"/confirm", fsm.MayManageKeys, confirmCRL).Forwardable(),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"detailParts": detailParts,
		"shortDetail": shortDetail,
	}
}
