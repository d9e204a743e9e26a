package peoplepages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/paths"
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
		// What stays when the session is over is not for a temporary password, which two people know.
		base.Get("/account/custodian", cluster.MayKeepAccount, accountFormPage("custodian")),
		base.Get("/account/totp", cluster.MayKeepAccount, accountFormPage("totp")),
		base.Get("/account/passkeys", cluster.MayKeepAccount, accountFormPage("passkeys")),
		base.Get("/account/certificates", cluster.MayKeepAccount, accountFormPage("certificates")),
		base.Get("/account/cards", cluster.MayView, accountFormPage("cards")),

		base.Post("/account/custodian", cluster.MayKeepAccount, setPassphrase),
		base.Post("/account/cards", cluster.MayView, base.Throttled(registerOwnCard)),

		base.Post("/account/totp", cluster.MayKeepAccount, base.Throttled(beginTOTP)),
		base.Post("/account/totp/finish", cluster.MayKeepAccount, base.Throttled(finishTOTP)),
		base.Post("/account/passkeys", cluster.MayKeepAccount, base.Throttled(beginPasskey)),
		base.Post("/account/passkeys/finish", cluster.MayKeepAccount, finishPasskey),
		base.Post("/account/certificates", cluster.MayKeepAccount, addOwnCertificate),

		base.Get("/account/remove/:factor/:id", cluster.MayKeepAccount, removeOwnPage),
		base.Post("/account/remove/:factor/:id", cluster.MayKeepAccount, base.Throttled(removeOwnFactor)),
		base.Post("/account/sessions/end", base.LoggedIn, endOwnSession),
		base.Post("/account/sessions/end-all", base.LoggedIn, endOtherSessions),

		base.Get(NewTokenPath, cluster.MayKeepAccount, newTokenPage),
		base.Post("/account/tokens", cluster.MayKeepAccount, createToken),
		base.Post("/account/tokens/revoke", cluster.MayRevokeTokens, revokeOwnToken),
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
		base.Get("/people", cluster.MayView, base.WithList("/people", peoplePage)),
		base.Get("/roles", cluster.MayView, rolesPage),
		base.Get("/new-person", cluster.MayManageAccounts, newPersonPage),
		base.Post("/new-person", cluster.MayManageAccounts, newPerson),
		base.Get("/people/:name", cluster.MayView, base.WithObject(findPerson, personPage)),
		base.Get("/people/:name/edit", cluster.MayManageAccounts, personFormPage("person")),
		base.Post("/people/:name", cluster.MayManageAccounts, changePerson),
		base.Get("/people/:name/disable", cluster.MayManageAccounts, personFormPage("disable")),
		base.Post("/people/:name/disable", cluster.MayManageAccounts, disablePerson),
		base.Get("/people/:name/enable", cluster.MayManageAccounts, personFormPage("enable")),
		base.Post("/people/:name/enable", cluster.MayManageAccounts, enablePerson),
		base.Get("/people/:name/password", cluster.MayManageAccounts, personFormPage("password")),
		base.Post("/people/:name/password", cluster.MayManageAccounts, base.WithObject(findPerson, resetPerson)),
		base.Get("/people/:name/remove", cluster.MayManageAccounts, personFormPage("remove")),
		base.Post("/people/:name/remove", cluster.MayManageAccounts, removePerson).Confirms(base.LossKinds...),
		base.Post("/people/:name/login/tokens/revoke", cluster.MayManageAccounts, revokeOtherToken),

		base.Get("/people/:name/login", cluster.MayManageAccounts, meansPage),
		base.Post("/people/:name/login/unlock", cluster.MayManageAccounts, base.WithObject(otherAccount, unlockPerson)),
		base.Get("/people/:name/login/certificates", cluster.MayManageAccounts, base.WithObject(otherAccount, theirCertificatePage)),
		base.Post("/people/:name/login/certificates", cluster.MayManageAccounts, base.WithObject(otherAccount, addTheirCertificate)),
		base.Get("/people/:name/login/remove/:factor/:id", cluster.MayManageAccounts, base.WithObject(theirDoomed, removeTheirPage)),
		base.Post("/people/:name/login/remove/:factor/:id", cluster.MayManageAccounts, base.WithObject(theirDoomed, removeTheirFactor)),
		base.Post("/people/:name/login/sessions/end", cluster.MayManageAccounts, base.WithObject(otherAccount, endTheirSession)),
		base.Post("/people/:name/login/sessions/end-all", cluster.MayManageAccounts, base.WithObject(otherAccount, endTheirSessions)),
	}
}

func approvalRoutes() []base.Route {
	return []base.Route{
		base.Get(paths.Waiting, cluster.MayView, approvalsPage),
		base.Get("/approvals", cluster.MayView, approvalsPage),
		base.Get("/approvals/:id", cluster.MayView, approvalPage),
		base.Post("/approvals/:id/approve", cluster.MayApprove, approve).Confirms(base.AllKinds...),
		base.Post("/approvals/:id/reject", cluster.MayApprove, rejectApproval),
		base.Post("/approvals/:id/withdraw", cluster.MayWithdraw, withdrawApproval),

		base.Post("/sync/release", cluster.MaySynchronize, releaseKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/sync/restore", cluster.MaySynchronize, restoreKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/sync/keep", cluster.MaySynchronize, keepKeys).Limit(base.MaxKeyList).Forwardable(),
		base.Post("/sync/follow", cluster.MayManageKeys, followDeletions).Limit(base.MaxKeyList).Forwardable(),

		base.Get("/policies", cluster.MayView, policiesPage),
		base.Get("/new-policy", cluster.MayManagePolicies, policyPage),
		base.Post("/policies", cluster.MayManagePolicies, setPolicy),
		base.Get("/policies/remove", cluster.MayManagePolicies, removePolicyPage),
		base.Post("/policies/remove", cluster.MayManagePolicies, removePolicy).Confirms(base.AllKinds...),

		base.Get("/repeat/:id", cluster.MayView, repeatPage).Forwardable(),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"waitList": newWaitList,
	}
}
