package nodepages

import (
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the cluster, its nodes and their identities.
func Routes() []base.Route {
	return slices.Concat(clusterRoutes(), identityRoutes())
}

func clusterRoutes() []base.Route {
	return []base.Route{
		base.Get("/removed", base.LoggedIn, removedPage),
		base.Get("/cluster", fsm.MayView, clusterPage),
		base.Get("/cluster/invitations", fsm.MayManageNodes, invitePage),
		base.Post("/cluster/invitations", fsm.MayManageNodes, inviteNode),
		base.Post("/cluster/invitations/withdraw", fsm.MayManageNodes, withdrawInvitation),
		base.Get("/cluster/nodes/:node/vote", fsm.MayManageNodes, base.WithObject(findMember, votePage)),
		base.Post("/cluster/vote", fsm.MayManageNodes, setVote),
		base.Post("/cluster/remove", fsm.MayManageNodes, removeNode),

		base.Get("/cluster/remove/:node", fsm.MayView, PlainRemoval.page),
		base.Post("/cluster/remove/:node", fsm.MayManageNodes, PlainRemoval.submit),
		base.Get("/cluster/replace/:node", fsm.MayView, ReplacingRemoval.page),
		base.Post("/cluster/replace/:node", fsm.MayManageNodes, ReplacingRemoval.submit),
		base.Get("/cluster/stolen/:node", fsm.MayView, StolenRemoval.page),
		base.Post("/cluster/stolen/:node", fsm.MayManageNodes, StolenRemoval.submit),

		base.Get("/cluster/settings", fsm.MayView, settingsPage),
		base.Post("/cluster/settings", fsm.MayManageNodes, saveSettings),
		base.Post("/cluster/settings/begin", fsm.MayManageNodes, beginSettings),
		base.Post("/cluster/settings/take-over", fsm.MayManageNodes, takeOverSettings),
		base.Post("/cluster/settings/extend", fsm.MayManageNodes, extendSettings),
		base.Post("/cluster/settings/release", fsm.MayManageNodes, releaseSettings),

		base.Get("/cluster/compare", fsm.MayView, comparePage),

		base.Get("/cluster/leave", fsm.MayManageNodes, leavePage),
		base.Post("/cluster/leave", fsm.MayManageNodes, leaveCluster),

		base.Get("/cluster/recover", fsm.MayView, recoverPage),
		base.Post("/cluster/recover", fsm.MayManageNodes, forceRule),
		base.Post("/cluster/recover/agree", fsm.MayApprove, agreeToForce),

		base.Get("/cluster/nodes/:node", fsm.MayView, base.WithObject(findMember, nodePage)),
	}
}

func identityRoutes() []base.Route {
	return []base.Route{
		base.Get("/protection", fsm.MayView, protectionPage).Forwardable(),
		base.Post("/protection", fsm.MayManageCodes, protect),

		base.Get("/cluster/nodes/:node/identity.jwk", fsm.MayView, identityKey),
		base.Get("/identity/keys", fsm.MayManageNodes, keysPage).Forwardable(),
		base.Post("/identity/keys/request", fsm.MayManageNodes, requestNewKey).Forwardable(),
		base.Post("/identity/keys/node", fsm.MayManageNodes, replaceIdentityKey).Forwardable(),
		base.Post("/identity/keys/owner", fsm.MayManageNodes, replaceOwner),

		base.Get("/identity", fsm.MayView, base.WithList("/identity", identityPage)).Forwardable(),
		base.Get("/identity/owner.pem", fsm.MayView, base.FileOf(api.DownloadOwnerCertificate)),
		base.Get("/identity/nodes/:node/chain.pem", fsm.MayView, base.FileOf(api.DownloadNodeChain)),
		base.Get("/identity/request.csr", fsm.MayManageNodes, requestFile).Forwardable(),
		base.Get("/identity/renew", fsm.MayManageNodes, renewPage).Forwardable(),
		base.Post("/identity/renew", fsm.MayManageNodes, renewIdentity).Forwardable(),
		base.Get("/identity/trust", fsm.MayManageTrust, addTrustPage),
		base.Post("/identity/trust", fsm.MayManageTrust, makeTrust),
		base.Get("/identity/trust/:trusting/:trusted", fsm.MayView, trustPage),
		base.Post("/identity/trust/:trusting/:trusted/remove", fsm.MayManageTrust, removeTrust),
	}
}
