package httpserve

import (
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
)

// rehearsalFiles are the files that a restore needs. Any other file of a rehearsal could be mistaken for one of the real cluster.
var rehearsalFiles = []*api.Operation{
	api.GetOpenAPI.Operation,
	api.DownloadOwnerCertificate.Operation,
	api.DownloadNodeChain.Operation,
	api.DownloadPackage.Operation,
	api.HeadPackage.Operation,
	api.DownloadReceipt.Operation,
}

// CheckDownload refuses, in a rehearsal, each file that is not part of a restore. Most downloads are no recorded acts, so the state machine
// does not see them.
func CheckDownload(n *node.Node, op *api.Operation) error {
	if slices.Contains(rehearsalFiles, op) || !n.IsRehearsal() {
		return nil
	}
	return acts.InRehearsal("hands out only the files that a restore needs")
}
