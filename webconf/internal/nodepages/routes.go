package nodepages

import (
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the cluster, its nodes and their identities.
func Routes() []base.Route {
	return slices.Concat(clusterRoutes(), identityRoutes())
}

func clusterRoutes() []base.Route {
	return []base.Route{
		base.Get("/removed", base.LoggedIn, removedPage),
		base.Get("/cluster", model.MayView, clusterPage),
		base.Get("/cluster/invitations", model.MayManageNodes, invitePage),
		base.Post("/cluster/invitations", model.MayManageNodes, inviteNode),
		base.Post("/cluster/invitations/withdraw", model.MayManageNodes, withdrawInvitation),
		base.Get("/cluster/nodes/:node/vote", model.MayManageNodes, base.WithObject(findMember, votePage)),
		base.Post("/cluster/vote", model.MayManageNodes, setVote),
		base.Post("/cluster/remove", model.MayManageNodes, removeNode),

		base.Get("/cluster/remove/:node", model.MayView, PlainRemoval.page),
		base.Post("/cluster/remove/:node", model.MayManageNodes, PlainRemoval.submit),
		base.Get("/cluster/replace/:node", model.MayView, ReplacingRemoval.page),
		base.Post("/cluster/replace/:node", model.MayManageNodes, ReplacingRemoval.submit),
		base.Get("/cluster/stolen/:node", model.MayView, StolenRemoval.page),
		base.Post("/cluster/stolen/:node", model.MayManageNodes, StolenRemoval.submit),

		base.Get("/cluster/settings", model.MayView, settingsPage),
		base.Post("/cluster/settings", model.MayManageNodes, saveSettings),
		base.Post("/cluster/settings/begin", model.MayManageNodes, beginSettings),
		base.Post("/cluster/settings/take-over", model.MayManageNodes, takeOverSettings),
		base.Post("/cluster/settings/extend", model.MayManageNodes, extendSettings),
		base.Post("/cluster/settings/release", model.MayManageNodes, releaseSettings),

		base.Get("/cluster/compare", model.MayView, comparePage),

		base.Get("/cluster/leave", model.MayManageNodes, leavePage),
		base.Post("/cluster/leave", model.MayManageNodes, leaveCluster),

		base.Get("/cluster/recover", model.MayView, recoverPage),
		base.Post("/cluster/recover", model.MayManageNodes, forceRule),
		base.Post("/cluster/recover/agree", model.MayApprove, agreeToForce),

		base.Get("/cluster/nodes/:node", model.MayView, base.WithObject(findMember, nodePage)),
	}
}

func identityRoutes() []base.Route {
	return []base.Route{
		base.Get("/protection", model.MayView, protectionPage).Forwardable(),
		base.Post("/protection", model.MayManageCodes, protect),
		base.Post("/protection/tpm", model.MayManageCodes, protectByTPM).Selectable("Use the TPM").Performs("node.protect"),

		base.Get("/cluster/nodes/:node/identity.jwk", model.MayView, identityKey),
		base.Get("/identity/keys", model.MayManageNodes, keysPage).Forwardable(),
		base.Post("/identity/keys/request", model.MayManageNodes, requestNewKey).Forwardable(),
		base.Post("/identity/keys/node", model.MayManageNodes, replaceIdentityKey).Forwardable(),
		base.Post("/identity/keys/owner", model.MayManageNodes, replaceOwner),

		base.Get("/identity", model.MayView, base.WithList("/identity", identityPage)).Forwardable(),
		base.Get("/identity/owner.pem", model.MayView, base.FileOf(api.DownloadOwnerCertificate)),
		base.Get("/identity/webconf-authority.crt", model.MayView, authorityFile),
		base.Get("/identity/nodes/:node/chain.pem", model.MayView, base.FileOf(api.DownloadNodeChain)),
		base.Get(offlinePath, model.MayManageNodes, offlinePage),
		base.Post(offlinePath, model.MayManageNodes, installAnswer).Limit(base.MaxKeyList),
		base.Get(offlinePath+"/requests.pem", model.MayManageNodes, requestsFile),
		base.Get("/identity/renew", model.MayManageNodes, renewPage).Forwardable(),
		base.Post("/identity/renew", model.MayManageNodes, renewIdentity).Selectable("Renew certificate").Performs("identity.renew"),
		base.Get("/identity/trust", model.MayManageTrust, addTrustPage),
		base.Post("/identity/trust", model.MayManageTrust, makeTrust),
		base.Get("/identity/trust/:trusting/:trusted", model.MayView, trustPage),
		base.Post("/identity/trust/:trusting/:trusted/remove", model.MayManageTrust, removeTrust),
	}
}
