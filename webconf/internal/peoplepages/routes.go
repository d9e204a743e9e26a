package peoplepages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/access/provider"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of logins, accounts, approvals and policies.
func Routes() []base.Route {
	return slices.Concat(accountRoutes(), loginRoutes(), peopleRoutes(), approvalRoutes())
}

func accountRoutes() []base.Route {
	return []base.Route{
		base.Get("/account", base.LoggedIn, accountPage),
		base.Get("/account/password", base.LoggedIn, localOnly(accountFormPage("password"))),
		base.Post("/account/password", base.LoggedIn, localOnly(base.Throttled(changePassword))),
		// These routes create credentials that outlast the session. They are closed to a temporary password, which two people know.
		base.Get("/account/custodian", model.MayKeepAccount, accountFormPage("custodian")),
		base.Get("/account/totp", model.MayKeepAccount, localOnly(accountFormPage("totp"))),
		base.Get("/account/passkeys", model.MayKeepAccount, accountFormPage("passkeys")).AddsLoginKey(),
		base.Get("/account/certificates", model.MayKeepAccount, localOnly(accountFormPage("certificates"))).AddsLoginKey(),
		base.Get("/account/cards", model.MayView, accountFormPage("cards")),

		base.Post("/account/custodian", model.MayKeepAccount, setPassphrase),
		base.Post("/account/cards", model.MayView, base.Throttled(registerOwnCard)),

		base.Post("/account/totp", model.MayKeepAccount, localOnly(base.Throttled(beginTOTP))),
		base.Post("/account/totp/finish", model.MayKeepAccount, base.Throttled(finishTOTP)),
		base.Post("/account/passkeys", model.MayKeepAccount, base.Throttled(beginPasskey)).AddsLoginKey(),
		base.Post("/account/passkeys/finish", model.MayKeepAccount, finishPasskey).AddsLoginKey(),
		base.Post("/account/certificates", model.MayKeepAccount, localOnly(addOwnCertificate)).AddsLoginKey(),

		base.Get("/account/remove/:factor/:id", model.MayKeepAccount, removeOwnPage),
		base.Post("/account/remove/:factor/:id", model.MayKeepAccount, base.Throttled(removeOwnFactor)),
		base.Post("/account/sessions/end", base.LoggedIn, endOwnSession),
		base.Post("/account/sessions/end-all", base.LoggedIn, endOtherSessions),

		base.Get(NewTokenPath, model.MayKeepAccount, newTokenPage),
		base.Post("/account/tokens", model.MayKeepAccount, createToken),
		base.Post("/account/tokens/revoke", model.MayRevokeTokens, revokeOwnToken),
	}
}

func loginRoutes() []base.Route {
	return []base.Route{
		base.Get("/setup", base.Public, setupPage),
		base.Post("/setup", base.Public, setup),
		base.Get("/login", base.Public, loginPage),
		base.Post("/login", base.Public, base.Throttled(login)),
		base.Post("/logout", base.LoggedIn, logout),

		base.Get("/login/code", base.Public, codePage),
		base.Post("/login/code", base.Public, base.Throttled(loginCode)),
		base.Get("/login/passkey", base.Public, passkeyLoginPage),
		base.Post("/login/passkey", base.Public, base.Throttled(passkeyLogin)),
		base.Post("/login/certificate", base.Public, base.Throttled(certificateLogin)),

		base.Get(people.LinkPath, base.Public, linkPage),
		base.Post(companyPath, base.Public, base.Throttled(beginCompanyLogin)),
		base.Get(provider.CallbackPath, base.Public, companyCallback),
		base.Get(finishPath, base.Public, finishCompanyLogin),
		base.Get(base.ConfirmPath, base.LoggedIn, confirmPage),
		base.Post(base.ConfirmPath, base.LoggedIn, confirmLogin),
	}
}

func peopleRoutes() []base.Route {
	return []base.Route{
		base.Get("/people", model.MayView, base.WithList("/people", peoplePage)),
		base.Get("/new-person", model.MayManageAccounts, newPersonPage),
		base.Post("/new-person", model.MayManageAccounts, newPerson),
		base.Get("/people/:name", model.MayView, base.WithObject(findPerson, personPage)),
		base.Get("/people/:name/edit", model.MayManageAccounts, personFormPage("person")),
		base.Post("/people/:name", model.MayManageAccounts, changePerson),
		base.Get("/people/:name/disable", model.MayManageAccounts, personFormPage("disable")),
		base.Post("/people/:name/disable", model.MayManageAccounts, disablePerson),
		base.Get("/people/:name/enable", model.MayManageAccounts, personFormPage("enable")),
		base.Post("/people/:name/enable", model.MayManageAccounts, enablePerson),
		base.Get("/people/:name/password", model.MayManageAccounts, personFormPage("password")),
		base.Post("/people/:name/password", model.MayManageAccounts, base.WithObject(findPerson, resetPerson)),
		base.Get("/people/:name/link", model.MayManageAccounts, personFormPage("link")),
		base.Post("/people/:name/link", model.MayManageAccounts, base.WithObject(findPerson, linkPerson)),
		base.Get("/people/:name/remove", model.MayManageAccounts, personFormPage("remove")),
		base.Post("/people/:name/remove", model.MayManageAccounts, removePerson),
		base.Post("/people/:name/login/tokens/revoke", model.MayManageAccounts, revokeOtherToken),

		base.Get("/people/:name/login", model.MayManageAccounts, meansPage),
		base.Post("/people/:name/login/unlock", model.MayManageAccounts, base.WithObject(otherAccount, unlockPerson)),
		base.Get("/people/:name/login/certificates", model.MayManageAccounts, base.WithObject(otherAccount, theirCertificatePage)),
		base.Post("/people/:name/login/certificates", model.MayManageAccounts, base.WithObject(otherAccount, addTheirCertificate)),
		base.Get("/people/:name/login/remove/:factor/:id", model.MayManageAccounts, base.WithObject(theirDoomed, removeTheirPage)),
		base.Post("/people/:name/login/remove/:factor/:id", model.MayManageAccounts, base.WithObject(theirDoomed, removeTheirFactor)),
		base.Post("/people/:name/login/sessions/end", model.MayManageAccounts, base.WithObject(otherAccount, endTheirSession)),
		base.Post("/people/:name/login/sessions/end-all", model.MayManageAccounts, base.WithObject(otherAccount, endTheirSessions)),

		base.Get(providerPath, model.MayManageAccounts, providerPage),
		base.Post(providerPath, model.MayManageAccounts, setProvider),
		base.Get(providerPath+"/remove", model.MayManageAccounts, removeProviderPage),
		base.Post(providerPath+"/remove", model.MayManageAccounts, removeProvider),
	}
}

func approvalRoutes() []base.Route {
	return []base.Route{
		base.Get(paths.Waiting, model.MayView, approvalsPage),
		base.Get("/approvals", model.MayView, approvalsPage),
		base.Get("/approvals/:id", model.MayView, approvalPage),
		base.Post("/approvals/:id/approve", model.MayApprove, approve).
			Unreviewed("the page of the request shows what it gives, and the vote is bound to its hash"),
		base.Post("/approvals/:id/reject", model.MayApprove, rejectApproval),
		base.Post("/approvals/:id/withdraw", model.MayWithdraw, withdrawApproval),

		base.Post("/sync/release", model.MaySynchronize, releaseKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/sync/restore", model.MaySynchronize, restoreKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/sync/keep", model.MaySynchronize, keepKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/sync/follow", model.MayManageKeys, followDeletions).Limit(base.MaxKeyList).Forwardable(),

		base.Get("/policies", model.MayView, policiesPage),
		base.Get("/new-policy", model.MayManagePolicies, policyPage),
		base.Post("/policies", model.MayManagePolicies, setPolicy),
		base.Get("/policies/remove", model.MayManagePolicies, removePolicyPage),
		base.Post("/policies/remove", model.MayManagePolicies, removePolicy),
		base.Get("/policies/adopt", model.MayManagePolicies, policiesPage),
		base.Post("/policies/adopt", model.MayManagePolicies, adoptSet),
		base.Post("/policies/leave", model.MayManagePolicies, leaveSet),

		base.Get("/repeat/:id", model.MayView, repeatPage).Forwardable(),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"waitList": newWaitList,

		"policiesPath": policiesPath,
		"policyTable":  newPolicyTable,
	}
}
