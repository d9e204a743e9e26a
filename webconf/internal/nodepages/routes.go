package nodepages

import (
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the cluster, its nodes and their identities.
func Routes() []base.Route {
	return slices.Concat(clusterRoutes(), identityRoutes())
}

func clusterRoutes() []base.Route {
	return []base.Route{
		base.Get("/removed", base.LoggedIn, removedPage),
		base.Get("/cluster", cluster.MayView, clusterPage),
		base.Get("/cluster/invitations", cluster.MayManageNodes, invitePage),
		base.Post("/cluster/invitations", cluster.MayManageNodes, inviteNode),
		base.Post("/cluster/invitations/withdraw", cluster.MayManageNodes, withdrawInvitation),
		base.Get("/cluster/nodes/:node/vote", cluster.MayManageNodes, base.WithObject(findMember, votePage)),
		base.Post("/cluster/vote", cluster.MayManageNodes, setVote),
		base.Post("/cluster/remove", cluster.MayManageNodes, removeNode),

		base.Get("/restart", cluster.MayView, base.WithList("/restart", restartPage)),
		base.Get("/custody", cluster.MayView, base.WithList("/custody", custodyPage)),

		base.Get("/cluster/remove/:node", cluster.MayView, PlainRemoval.page),
		base.Post("/cluster/remove/:node", cluster.MayManageNodes, PlainRemoval.submit).Confirms(base.LossKinds...),
		base.Get("/cluster/replace/:node", cluster.MayView, ReplacingRemoval.page),
		base.Post("/cluster/replace/:node", cluster.MayManageNodes, ReplacingRemoval.submit).Confirms(base.LossKinds...),
		base.Get("/cluster/stolen/:node", cluster.MayView, StolenRemoval.page),
		base.Post("/cluster/stolen/:node", cluster.MayManageNodes, StolenRemoval.submit).Confirms(base.AllKinds...),

		base.Get("/cluster/settings", cluster.MayView, settingsPage),
		base.Post("/cluster/settings", cluster.MayManageNodes, saveSettings),
		base.Post("/cluster/settings/begin", cluster.MayManageNodes, beginSettings),
		base.Post("/cluster/settings/take-over", cluster.MayManageNodes, takeOverSettings),
		base.Post("/cluster/settings/extend", cluster.MayManageNodes, extendSettings),
		base.Post("/cluster/settings/release", cluster.MayManageNodes, releaseSettings),

		base.Get("/cluster/compare", cluster.MayView, comparePage),

		base.Get("/cluster/recover", cluster.MayView, recoverPage),
		base.Post("/cluster/recover", cluster.MayManageNodes, forceRule),
		base.Post("/cluster/recover/agree", cluster.MayApprove, agreeToForce),

		base.Get("/cluster/nodes/:node", cluster.MayView, base.WithObject(findMember, nodePage)),
	}
}

func identityRoutes() []base.Route {
	return []base.Route{
		base.Get("/protection", cluster.MayView, protectionPage).Forwardable(),
		base.Post("/protection", cluster.MayManageCodes, protect),

		base.Get("/cluster/nodes/:node/identity.jwk", cluster.MayView, identityKey),
		base.Get("/identity/keys", cluster.MayManageNodes, keysPage).Forwardable(),
		base.Post("/identity/keys/request", cluster.MayManageNodes, requestNewKey).Forwardable(),
		base.Post("/identity/keys/node", cluster.MayManageNodes, replaceIdentityKey).Forwardable(),
		base.Post("/identity/keys/owner", cluster.MayManageNodes, replaceOwner),

		base.Get("/identity", cluster.MayView, base.WithList("/identity", identityPage)).Forwardable(),
		base.Get("/identity/owner.pem", cluster.MayView, base.FileOf(api.DownloadOwnerCertificate)),
		base.Get("/identity/nodes/:node/chain.pem", cluster.MayView, base.FileOf(api.DownloadNodeChain)),
		base.Get("/identity/request.csr", cluster.MayManageNodes, requestFile).Forwardable(),
		base.Get("/identity/renew", cluster.MayManageNodes, renewPage).Forwardable(),
		base.Post("/identity/renew", cluster.MayManageNodes, renewIdentity).Forwardable(),
		base.Get("/identity/trust", cluster.MayManageTrust, addTrustPage),
		base.Post("/identity/trust", cluster.MayManageTrust, makeTrust),
		base.Get("/identity/trust/:trusting/:trusted", cluster.MayView, trustPage),
		base.Post("/identity/trust/:trusting/:trusted/remove", cluster.MayManageTrust, removeTrust),
	}
}
