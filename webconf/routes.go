package webconf

import (
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/webconf/paths"
)

// consoleRoutes is every page and form of WebConf.
func consoleRoutes() []route {
	return slices.Concat(loginRoutes(), guideRoutes(), slotRoutes(), keyRoutes(), crlRoutes(), peopleRoutes(), clusterRoutes(), backupRoutes(), checklistRoutes(), flowRoutes(), destinationRoutes(), cardRoutes(), escrowRoutes(), notificationRoutes(), recipientRoutes(), remoteRoutes())
}

// loginRoutes is how people come in, and what they keep for themselves.
func loginRoutes() []route {
	return []route{
		getRoute("/static/:hash/:file", public, staticFile),
		postRoute("/theme", public, setPreference),
		getRoute("/setup", public, setupPage),
		postRoute("/setup", public, setup),
		getRoute("/login", public, loginPage),
		postRoute("/login", public, throttled(login)),
		getRoute("/login/code", public, codePage),
		postRoute("/login/code", public, throttled(loginCode)),
		getRoute("/login/passkey", public, passkeyLoginPage),
		postRoute("/login/passkey", public, throttled(passkeyLogin)),
		postRoute("/login/certificate", public, throttled(certificateLogin)),
		postRoute("/logout", loggedIn, logout),
		getRoute("/removed", loggedIn, removedPage),
		getRoute("/account", loggedIn, accountPage),
		getRoute("/account/password", loggedIn, accountFormPage("password")),
		postRoute("/account/password", loggedIn, throttled(changePassword)),
		// What stays when the session is over is not for a temporary password, which two people know.
		getRoute("/account/custodian", cluster.MayKeepAccount, accountFormPage("custodian")),
		postRoute("/account/custodian", cluster.MayKeepAccount, setPassphrase),
		getRoute("/account/totp", cluster.MayKeepAccount, accountFormPage("totp")),
		postRoute("/account/totp", cluster.MayKeepAccount, throttled(beginTOTP)),
		postRoute("/account/totp/finish", cluster.MayKeepAccount, throttled(finishTOTP)),
		getRoute("/account/passkeys", cluster.MayKeepAccount, accountFormPage("passkeys")),
		postRoute("/account/passkeys", cluster.MayKeepAccount, throttled(beginPasskey)),
		postRoute("/account/passkeys/finish", cluster.MayKeepAccount, finishPasskey),
		getRoute("/account/certificates", cluster.MayKeepAccount, accountFormPage("certificates")),
		postRoute("/account/certificates", cluster.MayKeepAccount, addOwnCertificate),
		getRoute("/account/remove/:factor/:id", cluster.MayKeepAccount, removeOwnPage),
		postRoute("/account/remove/:factor/:id", cluster.MayKeepAccount, throttled(removeOwnFactor)),
		getRoute(newTokenPath, cluster.MayKeepAccount, newTokenPage),
		postRoute("/account/tokens", cluster.MayKeepAccount, createToken),
		postRoute("/account/tokens/revoke", cluster.MayRevokeTokens, revokeOwnToken),
		postRoute("/account/sessions/end", loggedIn, endOwnSession),
		postRoute("/account/sessions/end-all", loggedIn, endOtherSessions),
	}
}

// slotRoutes is the node with its HSM, its slots, and who opens them.
func slotRoutes() []route {
	return []route{
		getRoute("/", cluster.MayView, overviewPage),
		postRoute("/first-steps", cluster.MayView, dismissSteps),
		getRoute(paths.Alerts, cluster.MayView, alertsPage),
		getRoute("/hsm", cluster.MayView, hsmPage).forwardable(),
		postRoute("/hsm/reload", cluster.MayManageSlots, reloadModule).forwardable(),
		getRoute("/hsm/modules", cluster.MayView, modulesPage).forwardable(),
		getRoute("/hsm/new-module", cluster.MayManageSlots, newModulePage).forwardable(),
		postRoute("/hsm/new-module", cluster.MayManageSlots, registerModule).forwardable(),
		getRoute("/hsm/modules/:module", cluster.MayManageSlots, modulePage).forwardable(),
		postRoute("/hsm/modules/:module", cluster.MayManageSlots, changeModule).forwardable(),
		postRoute("/hsm/modules/:module/remove", cluster.MayManageSlots, removeModule).forwardable(),
		getRoute("/protection", cluster.MayView, protectionPage).forwardable(),
		getRoute("/restart", cluster.MayView, withList("/restart", restartPage)),
		getRoute("/custody", cluster.MayView, withList("/custody", custodyPage)),
		postRoute("/protection", cluster.MayManageCodes, protect),
		getRoute("/search", cluster.MayView, searchPage),
		getRoute("/keys", cluster.MayView, allKeysPage),
		getRoute("/certificates", cluster.MayView, certificatesPage).forwardable(),
		getRoute("/coverage", cluster.MayView, coveragePage),
		getRoute("/coverage.csv", cluster.MayView, coverageCSV),
		getRoute("/coverage.json", cluster.MayView, coverageJSON),
		getRoute("/coverage/events", cluster.MayView, coverageEvents),
		getRoute("/coverage/destroyed", cluster.MayView, withList("/coverage/destroyed", destroyedPage)),
		getRoute("/coverage/vanished", cluster.MayView, vanishedPage),
		postRoute("/coverage/vanished", cluster.MayManageKeys, confirmLosses).limit(maxKeyList).confirms(lossKinds...),
		postRoute("/coverage/:label/:fingerprint/restore", cluster.MaySynchronize, restoreAbsentKey),
		postRoute("/coverage/:label/:fingerprint/confirm-loss", cluster.MayManageKeys, confirmKeyLoss).confirms(lossKinds...),
		postRoute("/coverage/:label/:fingerprint/withdraw-destruction", cluster.MayManageKeys, withdrawDestruction),
		postRoute("/coverage/accept", cluster.MayManageKeys, acceptKeys).limit(maxKeyList),
		postRoute("/coverage/:label/:fingerprint/accept", cluster.MayManageKeys, withObject((*call).keyDetails, acceptKey)),
		postRoute("/coverage/:label/:fingerprint/report-again", cluster.MayManageKeys, reportKeyAgain),
		postRoute("/coverage/:label/:fingerprint/purpose", cluster.MayManageKeys, withObject((*call).keyDetails, setKeyPurpose)),
		getRoute("/coverage/:label/:fingerprint/rename", cluster.MayManageKeys, renameKeyPage).forwardable(),
		postRoute("/coverage/:label/:fingerprint/rename", cluster.MayManageKeys, renameKey).forwardable(),
		getRoute("/coverage/:label/:fingerprint", cluster.MayView, keyPage).forwardable(),
		getRoute("/coverage/:label/:fingerprint/certificate", cluster.MayView, certifyPage).forwardable(),
		postRoute("/coverage/:label/:fingerprint/certificate", cluster.MayManageKeys, certifyKey).forwardable(),
		postRoute("/coverage/:label/:fingerprint/certificate/preview", cluster.MayManageKeys, previewCertificate).forwardable(),
		postRoute("/coverage/:label/:fingerprint/certificate/request.csr", cluster.MayManageKeys, downloadRequest).forwardable(),
		postRoute("/coverage/:label/:fingerprint/certificate/import", cluster.MayManageKeys, importCertificate).forwardable(),
		postRoute("/coverage/:label/:fingerprint/certificate/sign", cluster.MayManageKeys, signRequest).forwardable(),
		postRoute("/coverage/:label/:fingerprint/certificate/sign/preview", cluster.MayManageKeys, previewSigning).forwardable(),
		postRoute("/coverage/:label/:fingerprint/certificate/put-back", cluster.MayManageKeys, revertCertificate).forwardable(),
		postRoute("/coverage/:label/:fingerprint/certificate/loss", cluster.MayManageKeys, confirmCertificateLoss).forwardable(),
		postRoute("/coverage/:label/:fingerprint/certificate/write", cluster.MayManageKeys, writeCertificate),
		getRoute("/coverage/:label/:fingerprint/certificate/kept/:file", cluster.MayView, certificateRecordFile).forwardable(),
		getRoute("/coverage/:label/:fingerprint/certificate/:file", cluster.MayView, certificateFile).forwardable(),
		getRoute("/coverage/:label/:fingerprint/destroy", cluster.MayView, destroyPage),
		postRoute("/coverage/:label/:fingerprint/destroy", cluster.MayManageKeys, withObject((*call).keyDetails, destroyKey)).
			confirms(lossKinds...),
		getRoute("/coverage/:label/:fingerprint/conflict/:other", cluster.MayView, conflictPage).forwardable(),
		postRoute("/coverage/:label/:fingerprint/conflict/:other/rename", cluster.MayManageKeys, renameConflicting).forwardable(),
		postRoute("/coverage/:label/:fingerprint/conflict/:other/remove", cluster.MayManageKeys, removeConflicting).
			forwardable().
			confirms(lossKinds...),

		getRoute("/slots", cluster.MayView, withList("/slots", slotsPage)),
		getRoute("/new-slot", cluster.MayManageSlots, newSlotPage).forwardable(), // not below /slots/, where it could be a label
		postRoute("/new-slot", cluster.MayManageSlots, newSlot).
			selectable("Create slot", "for", "label", "module", "mode", "sync", "domain", "use", "replace_code", "open_alone", "send_keys"),
		getRoute("/add-slots", cluster.MayManageSlots, addSlotsPage).forwardable(),
		postRoute("/add-slots", cluster.MayManageSlots, addSlots).forwardable().confirms(allKinds...),
		getRoute("/slots/:label", cluster.MayView, slotPage),
		getRoute("/slots/:label/token", cluster.MayView, slotTokenPage).forwardable(),
		getRoute("/slots/:label/activate", cluster.MayActivate, slotActionPage("activate")).forwardable(),
		postRoute("/slots/:label/activate", cluster.MayActivate, activateSlot).selectable("Activate slot", namePrefix+"code"),
		getRoute("/slots/:label/deactivate", cluster.MayActivate, slotActionPage("deactivate")).forwardable(),
		postRoute("/slots/:label/deactivate", cluster.MayActivate, deactivateSlot).selectable("Deactivate slot", "backup"),
		getRoute("/slots/:label/code", cluster.MayManageSlots, slotActionPage("code")).forwardable(),
		postRoute("/slots/:label/code", cluster.MayManageSlots, changeCode).selectable("Change the authentication code of slot"),
		getRoute("/slots/:label/remove", cluster.MayManageSlots, slotActionPage("remove")).forwardable(),
		postRoute("/slots/:label/remove", cluster.MayManageSlots, removeSlot).
			selectable("Remove slot").
			askFirst(askBeforeRemoval).
			confirms(lossKinds...),
		getRoute("/slots/:label/forget", cluster.MayManageCodes, forgetPage).forwardable(),
		postRoute("/slots/:label/forget", cluster.MayManageCodes, forgetSlot).forwardable().confirms(lossKinds...),
		postRoute("/slots/:label/admit", cluster.MayManageCodes, admitSlot).forwardable(),
		getRoute("/slots/:label/level", cluster.MayManageCodes, slotActionPage("level")),
		postRoute("/slots/:label/level", cluster.MayManageCodes, setLevel).forwardable(),
		getRoute("/slots/:label/uses", cluster.MayManageCodes, slotActionPage("uses")),
		postRoute("/slots/:label/uses", cluster.MayManageCodes, setUses).forwardable(),
		getRoute("/slots/:label/isolation", cluster.MayManageCodes, isolationPage),
		postRoute("/slots/:label/isolation", cluster.MayManageCodes, setIsolation).confirms(review.Programs),
		getRoute("/slots/:label/wrapping-key", cluster.MayView, wrappingKeyPage).forwardable(),
		postRoute("/slots/:label/wrapping-key", cluster.MayManageCodes, setWrappingKey).forwardable(),
		getRoute("/slots/:label/domain", cluster.MayView, domainPage).forwardable(),
		postRoute("/slots/:label/domain", cluster.MayManageSlots, holdCeremony).forwardable().confirms(review.Access),
		postRoute("/slots/:label/domain/spare", cluster.MayManageSlots, newSpareCode).confirms(review.Access),
		getRoute("/slots/:label/domain/cards/:id", cluster.MayManageSlots, domainCardsPage).forwardable(),
		postRoute("/slots/:label/domain/cards/:id", cluster.MayManageSlots, submitDomainCard).forwardable(),
		getRoute("/slots/:label/rotate", cluster.MayTendCodes, slotActionPage("rotate")).forwardable(),
		postRoute("/slots/:label/rotate", cluster.MayTendCodes, rotateCode).selectable("Replace the authentication code of slot"),
		postRoute("/slots/:label/try", cluster.MayTendCodes, tryCode).selectable("Check the authentication code of slot"),
		getRoute("/slots/:label/restore-code", cluster.MayManageCodes, restoreCodePage).forwardable(),
		postRoute("/slots/:label/restore-code", cluster.MayManageCodes, restoreCode).limit(maxBackup).forwardable(),
		getRoute("/slots/:label/test", cluster.MayManageSlots, slotActionPage("test")).forwardable(),
		postRoute("/slots/:label/test", cluster.MayManageSlots, testSlot).selectable("Test slot"),
		postRoute("/slots/:label/rotation", cluster.MayManageCodes, setRotation).forwardable(),
		getRoute("/slots/:label/mode", cluster.MayView, slotActionPage("mode")).forwardable(),
		postRoute("/slots/:label/mode", cluster.MayManageCodes, setMode).
			selectable("Change the mode of slot", "mode", namePrefix+"old"),

		getRoute("/slots/:label/sync", cluster.MayView, slotSyncPage),
		postRoute("/slots/:label/sync", cluster.MayManageSlots, setSlotSync).confirms(allKinds...),
		getRoute("/slots/:label/custody", cluster.MayView, custodiansPage),
		postRoute("/slots/:label/custody", cluster.MayManageCodes, setCustody),
		postRoute("/slots/:label/custody/withdraw", cluster.MayManageCodes, withdrawCustody),
		postRoute("/slots/:label/custody/leave", cluster.MayManageCodes, leaveCustody).
			selectable("Ask the custodians to leave shared mode of slot", "mode"),
		postRoute("/slots/:label/prepare", cluster.MayActivate, prepareCode).
			selectable("Enter the current authentication code of slot"),

		getRoute("/new-key", cluster.MayManageKeys, newKeyPage),
		postRoute("/new-key", cluster.MayManageKeys, createKey),
		getRoute("/import-key", cluster.MayManageKeys, importKeyPage),
		postRoute("/import-key", cluster.MayManageKeys, importKey).limit(maxKeyList),
		getRoute("/slots/:label/new-key", cluster.MayManageKeys, newKeyPage).forwardable(),
		postRoute("/slots/:label/new-key", cluster.MayManageKeys, createKey).forwardable(),
		getRoute("/slots/:label/import-key", cluster.MayManageKeys, importKeyPage).forwardable(),
		postRoute("/slots/:label/import-key", cluster.MayManageKeys, importKey).limit(maxKeyList).forwardable(),

		getRoute("/activate", cluster.MayView, activatePage),
		postRoute("/activate", cluster.MayActivate, activateAll),
	}
}

// keyRoutes is how keys travel, and the applications that use them.
func keyRoutes() []route {
	return []route{
		getRoute("/sync", cluster.MayView, syncPage).forwardable(),
		getRoute("/sync/packages", cluster.MayView, withList("/sync/packages", packagesPage)).forwardable(),
		getRoute("/sync/packages.csv", cluster.MayView, packagesCSV).forwardable(),
		getRoute(paths.Waiting, cluster.MayView, approvalsPage),
		postRoute("/sync/release", cluster.MaySynchronize, releaseKeys).limit(maxKeyList).forwardable(),
		postRoute("/sync/restore", cluster.MaySynchronize, restoreKeys).limit(maxKeyList).forwardable(),
		postRoute("/sync/keep", cluster.MaySynchronize, keepKeys).limit(maxKeyList).forwardable(),
		postRoute("/sync/follow", cluster.MayManageKeys, followDeletions).limit(maxKeyList).forwardable(),
		postRoute("/sync/packages", cluster.MaySynchronize, createPackage).forwardable(),
		postRoute("/sync/certificates", cluster.MaySynchronize, createCertificatePackage).forwardable(),
		postRoute("/sync/uploads", cluster.MaySynchronize, uploadFile).limit(maxUpload).forwardable(),
		getRoute("/sync/packages/:digest", cluster.MayView, packagePage).forwardable(),
		getRoute("/sync/packages/:digest/receivers", cluster.MayView, receiversPage),
		getRoute("/sync/packages/:digest/file", cluster.MaySynchronize, fileOf(api.DownloadPackage)).forwardable(),
		headRoute("/sync/packages/:digest/file", cluster.MaySynchronize, fileOf(api.HeadPackage)),
		postRoute("/sync/packages/:digest/import", cluster.MaySynchronize, importPackage).selectable("Import package"),
		getRoute(restorePath, cluster.MaySynchronize, restoreKeysPage).forwardable(),
		postRoute(restorePath, cluster.MaySynchronize, openBackupKeys).limit(maxBackup).forwardable(),
		getRoute(restorePath+"/:id", cluster.MaySynchronize, openedBackupPage).forwardable(),
		postRoute(restorePath+"/:id", cluster.MaySynchronize, restoreBackupKeys).limit(maxKeyList).forwardable(),
		getRoute("/sync/receipts/:package/:node", cluster.MayView, receiptPage),
		getRoute("/sync/receipts/:package/:node/jws", cluster.MayView, fileOf(api.DownloadReceipt)),

		getRoute("/applications", cluster.MayView, programsPage),
		getRoute(connectPath, cluster.MayView, connectPage),
		getRoute("/new-application", cluster.MayManageApps, newApplicationPage),
		postRoute("/new-application", cluster.MayManageApps, newApplication),
		getRoute("/applications/:name", cluster.MayView, withObject((*call).application, applicationPage)).forwardable(),
		getRoute("/applications/:name/edit", cluster.MayManageApps, withObject((*call).application, editApplicationPage)),
		postRoute("/applications/:name", cluster.MayManageApps, withObject((*call).application, changeApplication)).forwardable(),
		getRoute("/applications/:name/remove", cluster.MayManageApps, withObject((*call).application, removeApplicationPage)),
		postRoute("/applications/:name/remove", cluster.MayManageApps, withObject((*call).application, removeApplication)).
			forwardable().
			confirms(allKinds...),
		postRoute("/applications/:name/restart", cluster.MayRestartApps, withObject((*call).application, restartApplication)).
			forwardable(),

		getRoute(signingPath, cluster.MayView, programsPage),
		getRoute("/new-signing-client", cluster.MayManageKeys, newClientPage),
		postRoute(signingPath, cluster.MayManageKeys, addSigningClient),
		getRoute(signingPath+"/:name", cluster.MayView, signingClientPage),
		getRoute(signingPath+"/:name/revoke", cluster.MayManageKeys, withObject((*call).managedClient, revokeClientPage)),
		getRoute(signingPath+"/:name/edit", cluster.MayManageKeys, withObject((*call).managedClient, editClientPage)),
		postRoute(signingPath+"/:name/edit", cluster.MayManageKeys, changeSigningClient),
		getRoute(signingPath+"/:name/code", cluster.MayManageKeys, newCodePage),
		postRoute(signingPath+"/:name/code", cluster.MayManageKeys, createClientCode).confirms(review.Access),
		postRoute(signingPath+"/resume", cluster.MayManageKeys, resumeSigningClient),
		postRoute(signingPath+"/revoke", cluster.MayManageKeys, revokeSigningClient).confirms(allKinds...),
	}
}

// peopleRoutes is who may do what, and what takes several.
func peopleRoutes() []route {
	return []route{
		getRoute("/approvals", cluster.MayView, approvalsPage),
		getRoute("/approvals/:id", cluster.MayView, approvalPage),
		postRoute("/approvals/:id/approve", cluster.MayApprove, approve).confirms(allKinds...),
		postRoute("/approvals/:id/reject", cluster.MayApprove, rejectApproval),
		postRoute("/approvals/:id/withdraw", cluster.MayWithdraw, withdrawApproval),
		getRoute("/policies", cluster.MayView, policiesPage),
		getRoute("/new-policy", cluster.MayManagePolicies, policyPage),
		postRoute("/policies", cluster.MayManagePolicies, setPolicy),
		getRoute("/policies/remove", cluster.MayManagePolicies, removePolicyPage),
		postRoute("/policies/remove", cluster.MayManagePolicies, removePolicy).confirms(allKinds...),

		getRoute("/people", cluster.MayView, withList("/people", peoplePage)),
		getRoute("/roles", cluster.MayView, rolesPage),
		getRoute("/new-person", cluster.MayManageAccounts, newPersonPage),
		postRoute("/new-person", cluster.MayManageAccounts, newPerson),
		getRoute("/people/:name", cluster.MayView, withObject((*call).person, personPage)),
		getRoute("/people/:name/edit", cluster.MayManageAccounts, personFormPage("person")),
		postRoute("/people/:name", cluster.MayManageAccounts, changePerson),
		getRoute("/people/:name/disable", cluster.MayManageAccounts, personFormPage("disable")),
		postRoute("/people/:name/disable", cluster.MayManageAccounts, disablePerson),
		getRoute("/people/:name/enable", cluster.MayManageAccounts, personFormPage("enable")),
		postRoute("/people/:name/enable", cluster.MayManageAccounts, enablePerson),
		getRoute("/people/:name/password", cluster.MayManageAccounts, personFormPage("password")),
		postRoute("/people/:name/password", cluster.MayManageAccounts, withObject((*call).person, resetPerson)),
		getRoute("/people/:name/remove", cluster.MayManageAccounts, personFormPage("remove")),
		postRoute("/people/:name/remove", cluster.MayManageAccounts, removePerson).confirms(lossKinds...),

		getRoute("/people/:name/login", cluster.MayManageAccounts, meansPage),
		postRoute("/people/:name/login/unlock", cluster.MayManageAccounts, withObject((*call).otherAccount, unlockPerson)),
		getRoute("/people/:name/login/certificates", cluster.MayManageAccounts, withObject((*call).otherAccount, theirCertificatePage)),
		postRoute("/people/:name/login/certificates", cluster.MayManageAccounts, withObject((*call).otherAccount, addTheirCertificate)),
		getRoute("/people/:name/login/remove/:factor/:id", cluster.MayManageAccounts, withObject((*call).theirDoomed, removeTheirPage)),
		postRoute("/people/:name/login/remove/:factor/:id", cluster.MayManageAccounts, withObject((*call).theirDoomed, removeTheirFactor)),
		postRoute("/people/:name/login/tokens/revoke", cluster.MayManageAccounts, revokeOtherToken),
		postRoute("/people/:name/login/sessions/end", cluster.MayManageAccounts, withObject((*call).otherAccount, endTheirSession)),
		postRoute("/people/:name/login/sessions/end-all", cluster.MayManageAccounts, withObject((*call).otherAccount, endTheirSessions)),
	}
}

// clusterRoutes is the nodes, their identities and trust, and what was done.
func clusterRoutes() []route {
	return []route{
		getRoute("/cluster", cluster.MayView, clusterPage),
		getRoute("/cluster/invitations", cluster.MayManageNodes, invitePage),
		postRoute("/cluster/invitations", cluster.MayManageNodes, inviteNode),
		postRoute("/cluster/invitations/withdraw", cluster.MayManageNodes, withdrawInvitation),
		getRoute("/cluster/nodes/:node/vote", cluster.MayManageNodes, withObject((*call).member, votePage)),
		postRoute("/cluster/vote", cluster.MayManageNodes, setVote),
		postRoute("/cluster/remove", cluster.MayManageNodes, removeNode),
		getRoute("/cluster/remove/:node", cluster.MayView, plainRemoval.page),
		postRoute("/cluster/remove/:node", cluster.MayManageNodes, plainRemoval.submit).confirms(lossKinds...),
		getRoute("/cluster/settings", cluster.MayView, settingsPage),
		postRoute("/cluster/settings", cluster.MayManageNodes, saveSettings),
		postRoute("/cluster/settings/begin", cluster.MayManageNodes, beginSettings),
		postRoute("/cluster/settings/take-over", cluster.MayManageNodes, takeOverSettings),
		postRoute("/cluster/settings/extend", cluster.MayManageNodes, extendSettings),
		postRoute("/cluster/settings/release", cluster.MayManageNodes, releaseSettings),
		getRoute("/cluster/compare", cluster.MayView, comparePage),
		getRoute("/cluster/recover", cluster.MayView, recoverPage),
		postRoute("/cluster/recover", cluster.MayManageNodes, forceRule),
		postRoute("/cluster/recover/agree", cluster.MayApprove, agreeToForce),
		getRoute("/cluster/replace/:node", cluster.MayView, replacingRemoval.page),
		postRoute("/cluster/replace/:node", cluster.MayManageNodes, replacingRemoval.submit).confirms(lossKinds...),
		getRoute("/cluster/stolen", cluster.MayView, compromisedKeysPage),
		getRoute("/cluster/stolen.csv", cluster.MayView, compromisedKeysCSV),
		postRoute("/cluster/stolen", cluster.MayManageNodes, resolveCompromised),
		getRoute("/cluster/stolen/:node", cluster.MayView, stolenRemoval.page),
		postRoute("/cluster/stolen/:node", cluster.MayManageNodes, stolenRemoval.submit).confirms(allKinds...),
		getRoute("/cluster/nodes/:node", cluster.MayView, withObject((*call).member, nodePage)),
		getRoute("/cluster/nodes/:node/identity.jwk", cluster.MayView, identityKey),
		getRoute("/identity", cluster.MayView, withList("/identity", identityPage)).forwardable(),
		getRoute("/identity/owner.pem", cluster.MayView, fileOf(api.DownloadOwnerCertificate)),
		getRoute("/identity/nodes/:node/chain.pem", cluster.MayView, fileOf(api.DownloadNodeChain)),
		getRoute("/identity/request.csr", cluster.MayManageNodes, requestFile).forwardable(),
		getRoute("/identity/renew", cluster.MayManageNodes, renewPage).forwardable(),
		postRoute("/identity/renew", cluster.MayManageNodes, renewIdentity).forwardable(),
		getRoute("/identity/keys", cluster.MayManageNodes, keysPage).forwardable(),
		postRoute("/identity/keys/request", cluster.MayManageNodes, requestNewKey).forwardable(),
		postRoute("/identity/keys/node", cluster.MayManageNodes, replaceIdentityKey).forwardable(),
		postRoute("/identity/keys/owner", cluster.MayManageNodes, replaceOwner),
		getRoute("/identity/trust", cluster.MayManageTrust, addTrustPage),
		postRoute("/identity/trust", cluster.MayManageTrust, makeTrust),
		getRoute("/identity/trust/:trusting/:trusted", cluster.MayView, trustPage),
		postRoute("/identity/trust/:trusting/:trusted/remove", cluster.MayManageTrust, removeTrust),
		getRoute("/audit", cluster.MayView, auditPage),
		getRoute("/audit/:seq", cluster.MayView, auditEntryPage),
		getRoute("/audit/export", cluster.MayExportAudit, exportAuditPage),
		postRoute("/audit/export", cluster.MayExportAudit, exportAudit),
		getRoute("/jobs", cluster.MayView, withList("/jobs", jobsPage)).forwardable(),
		getRoute("/jobs/:id", cluster.MayView, jobPage).forwardable(),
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
