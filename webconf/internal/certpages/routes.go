package certpages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of certificates and CRLs.
func Routes() []base.Route {
	return slices.Concat(certificateRoutes(), crlRoutes())
}

func certificateRoutes() []base.Route {
	return []base.Route{
		base.Get("/certificates", cluster.MayView, certificatesPage).Forwardable(),

		base.Get("/coverage/:label/:fingerprint/certificate", cluster.MayView, certifyPage).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate", cluster.MayManageKeys, certifyKey).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/preview", cluster.MayManageKeys, previewCertificate).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/request.csr", cluster.MayManageKeys, downloadRequest).Forwardable(),
		base.Get("/coverage/:label/:fingerprint/certificate/:file", cluster.MayView, certificateFile).Forwardable(),

		base.Post("/coverage/:label/:fingerprint/certificate/import", cluster.MayManageKeys, importCertificate).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/put-back", cluster.MayManageKeys, revertCertificate).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/loss", cluster.MayManageKeys, confirmCertificateLoss).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/write", cluster.MayManageKeys, writeCertificate),

		base.Post("/coverage/:label/:fingerprint/certificate/sign", cluster.MayManageKeys, signRequest).Forwardable(),
		base.Post("/coverage/:label/:fingerprint/certificate/sign/preview", cluster.MayManageKeys, previewSigning).Forwardable(),
		base.Get("/coverage/:label/:fingerprint/certificate/kept/:file", cluster.MayView, certificateRecordFile).Forwardable(),
	}
}

func crlRoutes() []base.Route {
	return []base.Route{
		base.Get(crlRoute, cluster.MayView, crlPage).Forwardable(),
		base.Post(crlRoute, cluster.MayManageKeys, changeCRL).Forwardable(),
		base.Get(crlRoute+"/sign", cluster.MayManageKeys, signCRLPage).Forwardable(),
		base.Post(crlRoute+"/sign", cluster.MayManageKeys, signCRL).Forwardable(),
		base.Get(crlRoute+"/list.crl", cluster.MayView, downloadCRL).Forwardable(),
		base.Get(crlRoute+"/list.pem", cluster.MayView, downloadCRL).Forwardable(),
		base.Get("/crl/:file", base.Public, publicCRL),
		base.Head("/crl/:file", base.Public, publicCRL),

		base.Get(crlRoute+"/revoke", cluster.MayManageKeys, revokePage).Forwardable(),
		base.Post(crlRoute+"/revoke", cluster.MayManageKeys, revokeCertificate).Forwardable().Confirms(base.LossKinds...),
		base.Post(crlRoute+"/import", cluster.MayManageKeys, importCRL).Limit(4 * api.MaxCRLFile).Forwardable(), // so that the form can name the limit
		base.Post(crlRoute+"/confirm", cluster.MayManageKeys, confirmCRL).Forwardable(),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"detailParts": detailParts,
		"shortDetail": shortDetail,
	}
}
