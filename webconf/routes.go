package webconf

import (
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A route is one thing that can be asked. There is no other way to make one, so each says who may.
type route struct {
	method     string
	path       string
	permission cluster.Permission // public and loggedIn are for routes that no permission is about
	handle     func(*call) error
	body       int64 // bytes that the request's body may have
}

const (
	public   cluster.Permission = "public"    // anybody; in the API also before the node is a member
	loggedIn cluster.Permission = "logged in" // whoever has a session, about that session
)

const (
	none   = 0
	small  = maxForm
	chosen = maxKeyList
	stream = maxUpload // read as it comes, never held in memory
)

const (
	get    = http.MethodGet
	head   = http.MethodHead
	post   = http.MethodPost
	put    = http.MethodPut
	remove = http.MethodDelete
)

// withObject returns a handler that first finds the object which the path names.
func withObject[T any](find func(*call) (T, error), handle func(*call, T) error) func(*call) error {
	return func(c *call) error {
		object, err := find(c)
		if err != nil {
			return err
		}
		return handle(c, object)
	}
}

// withList returns a handler that first reads the order, filter and page of the list at a path.
func withList(path string, handle func(*call, listing.Request) error) func(*call) error {
	return withObject(func(c *call) (listing.Request, error) { return c.listing(path) }, handle)
}

// consoleRoutes is every page and form of WebConf.
func consoleRoutes() []route {
	return slices.Concat(loginRoutes(), guideRoutes(), slotRoutes(), keyRoutes(), crlRoutes(), peopleRoutes(), clusterRoutes(), backupRoutes(), checklistRoutes(), flowRoutes(), destinationRoutes(), cardRoutes(), escrowRoutes(), notificationRoutes(), recipientRoutes(), remoteRoutes())
}

// loginRoutes is how people come in, and what they keep for themselves.
func loginRoutes() []route {
	return []route{
		{get, "/static/:hash/:file", public, staticFile, none},
		{post, "/theme", public, setPreference, small},
		{get, "/setup", public, setupPage, none},
		{post, "/setup", public, setup, small},
		{get, "/login", public, loginPage, none},
		{post, "/login", public, throttled(login), small},
		{get, "/login/code", public, codePage, none},
		{post, "/login/code", public, throttled(loginCode), small},
		{get, "/login/passkey", public, passkeyLoginPage, none},
		{post, "/login/passkey", public, throttled(passkeyLogin), small},
		{post, "/login/certificate", public, throttled(certificateLogin), small},
		{post, "/logout", loggedIn, logout, small},
		{get, "/removed", loggedIn, removedPage, none},
		{get, "/account", loggedIn, accountPage, none},
		{get, "/account/password", loggedIn, accountFormPage("password"), none},
		{post, "/account/password", loggedIn, throttled(changePassword), small},
		// What stays when the session is over is not for a temporary password, which two people know.
		{get, "/account/custodian", cluster.MayKeepAccount, accountFormPage("custodian"), none},
		{post, "/account/custodian", cluster.MayKeepAccount, setPassphrase, small},
		{get, "/account/totp", cluster.MayKeepAccount, accountFormPage("totp"), none},
		{post, "/account/totp", cluster.MayKeepAccount, throttled(beginTOTP), small},
		{post, "/account/totp/finish", cluster.MayKeepAccount, throttled(finishTOTP), small},
		{get, "/account/passkeys", cluster.MayKeepAccount, accountFormPage("passkeys"), none},
		{post, "/account/passkeys", cluster.MayKeepAccount, throttled(beginPasskey), small},
		{post, "/account/passkeys/finish", cluster.MayKeepAccount, finishPasskey, small},
		{get, "/account/certificates", cluster.MayKeepAccount, accountFormPage("certificates"), none},
		{post, "/account/certificates", cluster.MayKeepAccount, addOwnCertificate, small},
		{get, "/account/remove/:factor/:id", cluster.MayKeepAccount, removeOwnPage, none},
		{post, "/account/remove/:factor/:id", cluster.MayKeepAccount, throttled(removeOwnFactor), small},
		{get, newTokenPath, cluster.MayKeepAccount, newTokenPage, none},
		{post, "/account/tokens", cluster.MayKeepAccount, createToken, small},
		{post, "/account/tokens/revoke", cluster.MayRevokeTokens, revokeOwnToken, small},
		{post, "/account/sessions/end", loggedIn, endOwnSession, small},
		{post, "/account/sessions/end-all", loggedIn, endOtherSessions, small},
	}
}

// slotRoutes is the node with its HSM, its slots, and who opens them.
func slotRoutes() []route {
	return []route{
		{get, "/", cluster.MayView, overviewPage, none},
		{post, "/first-steps", cluster.MayView, dismissSteps, small},
		{get, paths.Alerts, cluster.MayView, alertsPage, none},
		{get, "/hsm", cluster.MayView, hsmPage, none},
		{post, "/hsm/reload", cluster.MayManageSlots, reloadModule, small},
		{get, "/hsm/modules", cluster.MayView, modulesPage, none},
		{get, "/hsm/new-module", cluster.MayManageSlots, newModulePage, none},
		{post, "/hsm/new-module", cluster.MayManageSlots, registerModule, small},
		{get, "/hsm/modules/:module", cluster.MayManageSlots, modulePage, none},
		{post, "/hsm/modules/:module", cluster.MayManageSlots, changeModule, small},
		{post, "/hsm/modules/:module/remove", cluster.MayManageSlots, removeModule, small},
		{get, "/protection", cluster.MayView, protectionPage, none},
		{get, "/restart", cluster.MayView, withList("/restart", restartPage), none},
		{get, "/custody", cluster.MayView, withList("/custody", custodyPage), none},
		{post, "/protection", cluster.MayManageCodes, protect, small},
		{get, "/search", cluster.MayView, searchPage, none},
		{get, "/keys", cluster.MayView, allKeysPage, none},
		{get, "/certificates", cluster.MayView, certificatesPage, none},
		{get, "/coverage", cluster.MayView, coveragePage, none},
		{get, "/coverage.csv", cluster.MayView, coverageCSV, none},
		{get, "/coverage.json", cluster.MayView, coverageJSON, none},
		{get, "/coverage/events", cluster.MayView, coverageEvents, none},
		{get, "/coverage/destroyed", cluster.MayView, withList("/coverage/destroyed", destroyedPage), none},
		{get, "/coverage/vanished", cluster.MayView, vanishedPage, none},
		{post, "/coverage/vanished", cluster.MayManageKeys, confirmLosses, chosen},
		{post, "/coverage/:label/:fingerprint/restore", cluster.MaySynchronize, restoreAbsentKey, small},
		{post, "/coverage/:label/:fingerprint/confirm-loss", cluster.MayManageKeys, confirmKeyLoss, small},
		{post, "/coverage/:label/:fingerprint/withdraw-destruction", cluster.MayManageKeys, withdrawDestruction, small},
		{post, "/coverage/accept", cluster.MayManageKeys, acceptKeys, chosen},
		{post, "/coverage/:label/:fingerprint/accept", cluster.MayManageKeys, withObject((*call).keyDetails, acceptKey), small},
		{post, "/coverage/:label/:fingerprint/report-again", cluster.MayManageKeys, reportKeyAgain, small},
		{post, "/coverage/:label/:fingerprint/purpose", cluster.MayManageKeys, withObject((*call).keyDetails, setKeyPurpose), small},
		{get, "/coverage/:label/:fingerprint/rename", cluster.MayManageKeys, renameKeyPage, none},
		{post, "/coverage/:label/:fingerprint/rename", cluster.MayManageKeys, renameKey, small},
		{get, "/coverage/:label/:fingerprint", cluster.MayView, keyPage, none},
		{get, "/coverage/:label/:fingerprint/certificate", cluster.MayView, certifyPage, none},
		{post, "/coverage/:label/:fingerprint/certificate", cluster.MayManageKeys, certifyKey, small},
		{post, "/coverage/:label/:fingerprint/certificate/preview", cluster.MayManageKeys, previewCertificate, small},
		{post, "/coverage/:label/:fingerprint/certificate/request.csr", cluster.MayManageKeys, downloadRequest, small},
		{post, "/coverage/:label/:fingerprint/certificate/import", cluster.MayManageKeys, importCertificate, small},
		{post, "/coverage/:label/:fingerprint/certificate/sign", cluster.MayManageKeys, signRequest, small},
		{post, "/coverage/:label/:fingerprint/certificate/sign/preview", cluster.MayManageKeys, previewSigning, small},
		{post, "/coverage/:label/:fingerprint/certificate/put-back", cluster.MayManageKeys, revertCertificate, small},
		{post, "/coverage/:label/:fingerprint/certificate/loss", cluster.MayManageKeys, confirmCertificateLoss, small},
		{post, "/coverage/:label/:fingerprint/certificate/write", cluster.MayManageKeys, writeCertificate, small},
		{get, "/coverage/:label/:fingerprint/certificate/kept/:file", cluster.MayView, certificateRecordFile, none},
		{get, "/coverage/:label/:fingerprint/certificate/:file", cluster.MayView, certificateFile, none},
		{get, "/coverage/:label/:fingerprint/destroy", cluster.MayView, destroyPage, none},
		{post, "/coverage/:label/:fingerprint/destroy", cluster.MayManageKeys, withObject((*call).keyDetails, destroyKey), small},
		{get, "/coverage/:label/:fingerprint/conflict/:other", cluster.MayView, conflictPage, none},
		{post, "/coverage/:label/:fingerprint/conflict/:other/rename", cluster.MayManageKeys, renameConflicting, small},
		{post, "/coverage/:label/:fingerprint/conflict/:other/remove", cluster.MayManageKeys, removeConflicting, small},

		{get, "/slots", cluster.MayView, withList("/slots", slotsPage), none},
		{get, "/new-slot", cluster.MayManageSlots, newSlotPage, none}, // not below /slots/, where it could be a label
		{post, "/new-slot", cluster.MayManageSlots, newSlot, small},
		{get, "/add-slots", cluster.MayManageSlots, addSlotsPage, none},
		{post, "/add-slots", cluster.MayManageSlots, addSlots, small},
		{get, "/slots/:label", cluster.MayView, slotPage, none},
		{get, "/slots/:label/token", cluster.MayView, slotTokenPage, none},
		{get, "/slots/:label/activate", cluster.MayActivate, slotActionPage("activate"), none},
		{post, "/slots/:label/activate", cluster.MayActivate, activateSlot, small},
		{get, "/slots/:label/deactivate", cluster.MayActivate, slotActionPage("deactivate"), none},
		{post, "/slots/:label/deactivate", cluster.MayActivate, deactivateSlot, small},
		{get, "/slots/:label/code", cluster.MayManageSlots, slotActionPage("code"), none},
		{post, "/slots/:label/code", cluster.MayManageSlots, changeCode, small},
		{get, "/slots/:label/remove", cluster.MayManageSlots, slotActionPage("remove"), none},
		{post, "/slots/:label/remove", cluster.MayManageSlots, removeSlot, small},
		{get, "/slots/:label/forget", cluster.MayManageCodes, forgetPage, none},
		{post, "/slots/:label/forget", cluster.MayManageCodes, forgetSlot, small},
		{post, "/slots/:label/admit", cluster.MayManageCodes, admitSlot, small},
		{get, "/slots/:label/level", cluster.MayManageCodes, slotActionPage("level"), none},
		{post, "/slots/:label/level", cluster.MayManageCodes, setLevel, small},
		{get, "/slots/:label/uses", cluster.MayManageCodes, slotActionPage("uses"), none},
		{post, "/slots/:label/uses", cluster.MayManageCodes, setUses, small},
		{get, "/slots/:label/isolation", cluster.MayManageCodes, isolationPage, none},
		{post, "/slots/:label/isolation", cluster.MayManageCodes, setIsolation, small},
		{get, "/slots/:label/wrapping-key", cluster.MayView, wrappingKeyPage, none},
		{post, "/slots/:label/wrapping-key", cluster.MayManageCodes, setWrappingKey, small},
		{get, "/slots/:label/domain", cluster.MayView, domainPage, none},
		{post, "/slots/:label/domain", cluster.MayManageSlots, holdCeremony, small},
		{post, "/slots/:label/domain/spare", cluster.MayManageSlots, newSpareCode, small},
		{get, "/slots/:label/domain/cards/:id", cluster.MayManageSlots, domainCardsPage, none},
		{post, "/slots/:label/domain/cards/:id", cluster.MayManageSlots, submitDomainCard, small},
		{get, "/slots/:label/rotate", cluster.MayTendCodes, slotActionPage("rotate"), none},
		{post, "/slots/:label/rotate", cluster.MayTendCodes, rotateCode, small},
		{post, "/slots/:label/try", cluster.MayTendCodes, tryCode, small},
		{get, "/slots/:label/restore-code", cluster.MayManageCodes, restoreCodePage, none},
		{post, "/slots/:label/restore-code", cluster.MayManageCodes, restoreCode, maxBackup},
		{get, "/slots/:label/test", cluster.MayManageSlots, slotActionPage("test"), none},
		{post, "/slots/:label/test", cluster.MayManageSlots, testSlot, small},
		{post, "/slots/:label/rotation", cluster.MayManageCodes, setRotation, small},
		{get, "/slots/:label/mode", cluster.MayView, slotActionPage("mode"), none},
		{post, "/slots/:label/mode", cluster.MayManageCodes, setMode, small},

		{get, "/slots/:label/sync", cluster.MayView, slotSyncPage, none},
		{post, "/slots/:label/sync", cluster.MayManageSlots, setSlotSync, small},
		{get, "/slots/:label/custody", cluster.MayView, custodiansPage, none},
		{post, "/slots/:label/custody", cluster.MayManageCodes, setCustody, small},
		{post, "/slots/:label/custody/withdraw", cluster.MayManageCodes, withdrawCustody, small},
		{post, "/slots/:label/custody/leave", cluster.MayManageCodes, leaveCustody, small},
		{post, "/slots/:label/prepare", cluster.MayActivate, prepareCode, small},

		{get, "/new-key", cluster.MayManageKeys, newKeyPage, none},
		{post, "/new-key", cluster.MayManageKeys, createKey, small},
		{get, "/import-key", cluster.MayManageKeys, importKeyPage, none},
		{post, "/import-key", cluster.MayManageKeys, importKey, chosen},
		{get, "/slots/:label/new-key", cluster.MayManageKeys, newKeyPage, none},
		{post, "/slots/:label/new-key", cluster.MayManageKeys, createKey, small},
		{get, "/slots/:label/import-key", cluster.MayManageKeys, importKeyPage, none},
		{post, "/slots/:label/import-key", cluster.MayManageKeys, importKey, chosen},

		{get, "/activate", cluster.MayView, activatePage, none},
		{post, "/activate", cluster.MayActivate, activateAll, small},
	}
}

// keyRoutes is how keys travel, and the applications that use them.
func keyRoutes() []route {
	return []route{
		{get, "/sync", cluster.MayView, syncPage, none},
		{get, "/sync/packages", cluster.MayView, withList("/sync/packages", packagesPage), none},
		{get, "/sync/packages.csv", cluster.MayView, packagesCSV, none},
		{get, paths.Waiting, cluster.MayView, approvalsPage, none},
		{post, "/sync/release", cluster.MaySynchronize, releaseKeys, chosen},
		{post, "/sync/restore", cluster.MaySynchronize, restoreKeys, chosen},
		{post, "/sync/keep", cluster.MaySynchronize, keepKeys, chosen},
		{post, "/sync/follow", cluster.MayManageKeys, followDeletions, chosen},
		{post, "/sync/packages", cluster.MaySynchronize, createPackage, small},
		{post, "/sync/certificates", cluster.MaySynchronize, createCertificatePackage, small},
		{post, "/sync/uploads", cluster.MaySynchronize, uploadFile, stream},
		{get, "/sync/packages/:digest", cluster.MayView, packagePage, none},
		{get, "/sync/packages/:digest/receivers", cluster.MayView, receiversPage, none},
		{get, "/sync/packages/:digest/file", cluster.MaySynchronize, fileOf(api.DownloadPackage), none},
		{head, "/sync/packages/:digest/file", cluster.MaySynchronize, fileOf(api.HeadPackage), none},
		{post, "/sync/packages/:digest/import", cluster.MaySynchronize, importPackage, small},
		{get, restorePath, cluster.MaySynchronize, restoreKeysPage, none},
		{post, restorePath, cluster.MaySynchronize, openBackupKeys, maxBackup},
		{get, restorePath + "/:id", cluster.MaySynchronize, openedBackupPage, none},
		{post, restorePath + "/:id", cluster.MaySynchronize, restoreBackupKeys, chosen},
		{get, "/sync/receipts/:package/:node", cluster.MayView, receiptPage, none},
		{get, "/sync/receipts/:package/:node/jws", cluster.MayView, fileOf(api.DownloadReceipt), none},

		{get, "/applications", cluster.MayView, programsPage, none},
		{get, connectPath, cluster.MayView, connectPage, none},
		{get, "/new-application", cluster.MayManageApps, newApplicationPage, none},
		{post, "/new-application", cluster.MayManageApps, newApplication, small},
		{get, "/applications/:name", cluster.MayView, withObject((*call).application, applicationPage), none},
		{get, "/applications/:name/edit", cluster.MayManageApps, withObject((*call).application, editApplicationPage), none},
		{post, "/applications/:name", cluster.MayManageApps, withObject((*call).application, changeApplication), small},
		{get, "/applications/:name/remove", cluster.MayManageApps, withObject((*call).application, removeApplicationPage), none},
		{post, "/applications/:name/remove", cluster.MayManageApps, withObject((*call).application, removeApplication), small},
		{post, "/applications/:name/restart", cluster.MayRestartApps, withObject((*call).application, restartApplication), small},

		{get, signingPath, cluster.MayView, programsPage, none},
		{get, "/new-signing-client", cluster.MayManageKeys, newClientPage, none},
		{post, signingPath, cluster.MayManageKeys, addSigningClient, small},
		{get, signingPath + "/:name", cluster.MayView, signingClientPage, none},
		{get, signingPath + "/:name/revoke", cluster.MayManageKeys, withObject((*call).managedClient, revokeClientPage), none},
		{get, signingPath + "/:name/edit", cluster.MayManageKeys, withObject((*call).managedClient, editClientPage), none},
		{post, signingPath + "/:name/edit", cluster.MayManageKeys, changeSigningClient, small},
		{get, signingPath + "/:name/code", cluster.MayManageKeys, newCodePage, none},
		{post, signingPath + "/:name/code", cluster.MayManageKeys, createClientCode, small},
		{post, signingPath + "/resume", cluster.MayManageKeys, resumeSigningClient, small},
		{post, signingPath + "/revoke", cluster.MayManageKeys, revokeSigningClient, small},
	}
}

// peopleRoutes is who may do what, and what takes several.
func peopleRoutes() []route {
	return []route{
		{get, "/approvals", cluster.MayView, approvalsPage, none},
		{get, "/approvals/:id", cluster.MayView, approvalPage, none},
		{post, "/approvals/:id/approve", cluster.MayApprove, approve, small},
		{post, "/approvals/:id/reject", cluster.MayApprove, rejectApproval, small},
		{post, "/approvals/:id/withdraw", cluster.MayWithdraw, withdrawApproval, small},
		{get, "/policies", cluster.MayView, policiesPage, none},
		{get, "/new-policy", cluster.MayManagePolicies, policyPage, none},
		{post, "/policies", cluster.MayManagePolicies, setPolicy, small},
		{get, "/policies/remove", cluster.MayManagePolicies, removePolicyPage, none},
		{post, "/policies/remove", cluster.MayManagePolicies, removePolicy, small},

		{get, "/people", cluster.MayView, withList("/people", peoplePage), none},
		{get, "/roles", cluster.MayView, rolesPage, none},
		{get, "/new-person", cluster.MayManageAccounts, newPersonPage, none},
		{post, "/new-person", cluster.MayManageAccounts, newPerson, small},
		{get, "/people/:name", cluster.MayView, withObject((*call).person, personPage), none},
		{get, "/people/:name/edit", cluster.MayManageAccounts, personFormPage("person"), none},
		{post, "/people/:name", cluster.MayManageAccounts, changePerson, small},
		{get, "/people/:name/disable", cluster.MayManageAccounts, personFormPage("disable"), none},
		{post, "/people/:name/disable", cluster.MayManageAccounts, disablePerson, small},
		{get, "/people/:name/enable", cluster.MayManageAccounts, personFormPage("enable"), none},
		{post, "/people/:name/enable", cluster.MayManageAccounts, enablePerson, small},
		{get, "/people/:name/password", cluster.MayManageAccounts, personFormPage("password"), none},
		{post, "/people/:name/password", cluster.MayManageAccounts, withObject((*call).person, resetPerson), small},
		{get, "/people/:name/remove", cluster.MayManageAccounts, personFormPage("remove"), none},
		{post, "/people/:name/remove", cluster.MayManageAccounts, removePerson, small},

		{get, "/people/:name/login", cluster.MayManageAccounts, meansPage, none},
		{post, "/people/:name/login/unlock", cluster.MayManageAccounts, withObject((*call).otherAccount, unlockPerson), small},
		{get, "/people/:name/login/certificates", cluster.MayManageAccounts, withObject((*call).otherAccount, theirCertificatePage), none},
		{post, "/people/:name/login/certificates", cluster.MayManageAccounts, withObject((*call).otherAccount, addTheirCertificate), small},
		{get, "/people/:name/login/remove/:factor/:id", cluster.MayManageAccounts, withObject((*call).theirDoomed, removeTheirPage), none},
		{post, "/people/:name/login/remove/:factor/:id", cluster.MayManageAccounts, withObject((*call).theirDoomed, removeTheirFactor), small},
		{post, "/people/:name/login/tokens/revoke", cluster.MayManageAccounts, revokeOtherToken, small},
		{post, "/people/:name/login/sessions/end", cluster.MayManageAccounts, withObject((*call).otherAccount, endTheirSession), small},
		{post, "/people/:name/login/sessions/end-all", cluster.MayManageAccounts, withObject((*call).otherAccount, endTheirSessions), small},
	}
}

// clusterRoutes is the nodes, their identities and trust, and what was done.
func clusterRoutes() []route {
	return []route{
		{get, "/cluster", cluster.MayView, clusterPage, none},
		{get, "/cluster/invitations", cluster.MayManageNodes, invitePage, none},
		{post, "/cluster/invitations", cluster.MayManageNodes, inviteNode, small},
		{post, "/cluster/invitations/withdraw", cluster.MayManageNodes, withdrawInvitation, small},
		{get, "/cluster/nodes/:node/vote", cluster.MayManageNodes, withObject((*call).member, votePage), none},
		{post, "/cluster/vote", cluster.MayManageNodes, setVote, small},
		{post, "/cluster/remove", cluster.MayManageNodes, removeNode, small},
		{get, "/cluster/remove/:node", cluster.MayView, plainRemoval.page, none},
		{post, "/cluster/remove/:node", cluster.MayManageNodes, plainRemoval.submit, small},
		{get, "/cluster/settings", cluster.MayView, settingsPage, none},
		{post, "/cluster/settings", cluster.MayManageNodes, saveSettings, small},
		{post, "/cluster/settings/begin", cluster.MayManageNodes, beginSettings, small},
		{post, "/cluster/settings/take-over", cluster.MayManageNodes, takeOverSettings, small},
		{post, "/cluster/settings/extend", cluster.MayManageNodes, extendSettings, small},
		{post, "/cluster/settings/release", cluster.MayManageNodes, releaseSettings, small},
		{get, "/cluster/compare", cluster.MayView, comparePage, none},
		{get, "/cluster/recover", cluster.MayView, recoverPage, none},
		{post, "/cluster/recover", cluster.MayManageNodes, forceRule, small},
		{post, "/cluster/recover/agree", cluster.MayApprove, agreeToForce, small},
		{get, "/cluster/replace/:node", cluster.MayView, replacingRemoval.page, none},
		{post, "/cluster/replace/:node", cluster.MayManageNodes, replacingRemoval.submit, small},
		{get, "/cluster/stolen", cluster.MayView, compromisedKeysPage, none},
		{get, "/cluster/stolen.csv", cluster.MayView, compromisedKeysCSV, none},
		{post, "/cluster/stolen", cluster.MayManageNodes, resolveCompromised, small},
		{get, "/cluster/stolen/:node", cluster.MayView, stolenRemoval.page, none},
		{post, "/cluster/stolen/:node", cluster.MayManageNodes, stolenRemoval.submit, small},
		{get, "/cluster/nodes/:node", cluster.MayView, withObject((*call).member, nodePage), none},
		{get, "/cluster/nodes/:node/identity.jwk", cluster.MayView, identityKey, none},
		{get, "/identity", cluster.MayView, withList("/identity", identityPage), none},
		{get, "/identity/owner.pem", cluster.MayView, fileOf(api.DownloadOwnerCertificate), none},
		{get, "/identity/nodes/:node/chain.pem", cluster.MayView, fileOf(api.DownloadNodeChain), none},
		{get, "/identity/request.csr", cluster.MayManageNodes, requestFile, none},
		{get, "/identity/renew", cluster.MayManageNodes, renewPage, none},
		{post, "/identity/renew", cluster.MayManageNodes, renewIdentity, small},
		{get, "/identity/keys", cluster.MayManageNodes, keysPage, none},
		{post, "/identity/keys/request", cluster.MayManageNodes, requestNewKey, small},
		{post, "/identity/keys/node", cluster.MayManageNodes, replaceIdentityKey, small},
		{post, "/identity/keys/owner", cluster.MayManageNodes, replaceOwner, small},
		{get, "/identity/trust", cluster.MayManageTrust, addTrustPage, none},
		{post, "/identity/trust", cluster.MayManageTrust, makeTrust, small},
		{get, "/identity/trust/:trusting/:trusted", cluster.MayView, trustPage, none},
		{post, "/identity/trust/:trusting/:trusted/remove", cluster.MayManageTrust, removeTrust, small},
		{get, "/audit", cluster.MayView, auditPage, none},
		{get, "/audit/:seq", cluster.MayView, auditEntryPage, none},
		{get, "/audit/export", cluster.MayExportAudit, exportAuditPage, none},
		{post, "/audit/export", cluster.MayExportAudit, exportAudit, small},
		{get, "/jobs", cluster.MayView, withList("/jobs", jobsPage), none},
		{get, "/jobs/:id", cluster.MayView, jobPage, none},
	}
}

// throttled counts each request to a handler as a guess from its address.
func throttled(handle func(*call) error) func(*call) error {
	return func(c *call) error {
		if !c.srv.tries.Allow(c.RealIP()) {
			return errTooFast
		}
		return handle(c)
	}
}
