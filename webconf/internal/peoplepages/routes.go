package peoplepages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster/fsm"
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
		base.Get("/account/password", base.LoggedIn, accountFormPage("password")),
		base.Post("/account/password", base.LoggedIn, base.Throttled(changePassword)),
		// These routes create credentials that outlast the session. They are closed to a temporary password, which two people know.
		base.Get("/account/custodian", fsm.MayKeepAccount, accountFormPage("custodian")),
		base.Get("/account/totp", fsm.MayKeepAccount, accountFormPage("totp")),
		base.Get("/account/passkeys", fsm.MayKeepAccount, accountFormPage("passkeys")).AddsLoginKey(),
		base.Get("/account/certificates", fsm.MayKeepAccount, accountFormPage("certificates")).AddsLoginKey(),
		base.Get("/account/cards", fsm.MayView, accountFormPage("cards")),

		base.Post("/account/custodian", fsm.MayKeepAccount, setPassphrase),
		base.Post("/account/cards", fsm.MayView, base.Throttled(registerOwnCard)),

		base.Post("/account/totp", fsm.MayKeepAccount, base.Throttled(beginTOTP)),
		base.Post("/account/totp/finish", fsm.MayKeepAccount, base.Throttled(finishTOTP)),
		base.Post("/account/passkeys", fsm.MayKeepAccount, base.Throttled(beginPasskey)).AddsLoginKey(),
		base.Post("/account/passkeys/finish", fsm.MayKeepAccount, finishPasskey).AddsLoginKey(),
		base.Post("/account/certificates", fsm.MayKeepAccount, addOwnCertificate).AddsLoginKey(),

		base.Get("/account/remove/:factor/:id", fsm.MayKeepAccount, removeOwnPage),
		base.Post("/account/remove/:factor/:id", fsm.MayKeepAccount, base.Throttled(removeOwnFactor)),
		base.Post("/account/sessions/end", base.LoggedIn, endOwnSession),
		base.Post("/account/sessions/end-all", base.LoggedIn, endOtherSessions),

		base.Get(NewTokenPath, fsm.MayKeepAccount, newTokenPage),
		base.Post("/account/tokens", fsm.MayKeepAccount, createToken),
		base.Post("/account/tokens/revoke", fsm.MayRevokeTokens, revokeOwnToken),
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
	}
}

func peopleRoutes() []base.Route {
	return []base.Route{
		base.Get("/people", fsm.MayView, base.WithList("/people", peoplePage)),
		base.Get("/new-person", fsm.MayManageAccounts, newPersonPage),
		base.Post("/new-person", fsm.MayManageAccounts, newPerson),
		base.Get("/people/:name", fsm.MayView, base.WithObject(findPerson, personPage)),
		base.Get("/people/:name/edit", fsm.MayManageAccounts, personFormPage("person")),
		base.Post("/people/:name", fsm.MayManageAccounts, changePerson),
		base.Get("/people/:name/disable", fsm.MayManageAccounts, personFormPage("disable")),
		base.Post("/people/:name/disable", fsm.MayManageAccounts, disablePerson),
		base.Get("/people/:name/enable", fsm.MayManageAccounts, personFormPage("enable")),
		base.Post("/people/:name/enable", fsm.MayManageAccounts, enablePerson),
		base.Get("/people/:name/password", fsm.MayManageAccounts, personFormPage("password")),
		base.Post("/people/:name/password", fsm.MayManageAccounts, base.WithObject(findPerson, resetPerson)),
		base.Get("/people/:name/remove", fsm.MayManageAccounts, personFormPage("remove")),
		base.Post("/people/:name/remove", fsm.MayManageAccounts, removePerson),
		base.Post("/people/:name/login/tokens/revoke", fsm.MayManageAccounts, revokeOtherToken),

		base.Get("/people/:name/login", fsm.MayManageAccounts, meansPage),
		base.Post("/people/:name/login/unlock", fsm.MayManageAccounts, base.WithObject(otherAccount, unlockPerson)),
		base.Get("/people/:name/login/certificates", fsm.MayManageAccounts, base.WithObject(otherAccount, theirCertificatePage)),
		base.Post("/people/:name/login/certificates", fsm.MayManageAccounts, base.WithObject(otherAccount, addTheirCertificate)),
		base.Get("/people/:name/login/remove/:factor/:id", fsm.MayManageAccounts, base.WithObject(theirDoomed, removeTheirPage)),
		base.Post("/people/:name/login/remove/:factor/:id", fsm.MayManageAccounts, base.WithObject(theirDoomed, removeTheirFactor)),
		base.Post("/people/:name/login/sessions/end", fsm.MayManageAccounts, base.WithObject(otherAccount, endTheirSession)),
		base.Post("/people/:name/login/sessions/end-all", fsm.MayManageAccounts, base.WithObject(otherAccount, endTheirSessions)),
	}
}

func approvalRoutes() []base.Route {
	return []base.Route{
		base.Get(paths.Waiting, fsm.MayView, approvalsPage),
		base.Get("/approvals", fsm.MayView, approvalsPage),
		base.Get("/approvals/:id", fsm.MayView, approvalPage),
		base.Post("/approvals/:id/approve", fsm.MayApprove, approve).
			Unreviewed("the page of the request shows what it gives, and the vote is bound to its hash"),
		base.Post("/approvals/:id/reject", fsm.MayApprove, rejectApproval),
		base.Post("/approvals/:id/withdraw", fsm.MayWithdraw, withdrawApproval),

		base.Post("/sync/release", fsm.MaySynchronize, releaseKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/sync/restore", fsm.MaySynchronize, restoreKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/sync/keep", fsm.MaySynchronize, keepKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/sync/follow", fsm.MayManageKeys, followDeletions).Limit(base.MaxKeyList).Forwardable(),

		base.Get("/policies", fsm.MayView, policiesPage),
		base.Get("/new-policy", fsm.MayManagePolicies, policyPage),
		base.Post("/policies", fsm.MayManagePolicies, setPolicy),
		base.Get("/policies/remove", fsm.MayManagePolicies, removePolicyPage),
		base.Post("/policies/remove", fsm.MayManagePolicies, removePolicy),
		base.Get("/policies/adopt", fsm.MayManagePolicies, policiesPage),
		base.Post("/policies/adopt", fsm.MayManagePolicies, adoptSet),
		base.Post("/policies/leave", fsm.MayManagePolicies, leaveSet),

		base.Get("/repeat/:id", fsm.MayView, repeatPage).Forwardable(),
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
