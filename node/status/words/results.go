package words

import "github.com/keyferry/keyferry/cluster/model"

// needsApproval is the reason of an entry for an action that has to wait for approval. Its recorded result is model.Refused.
const needsApproval = "needs-approval"

// ShownResult returns the result of an audit entry for people, who would take "refused" for the end of a request that only waits.
func ShownResult(result, reason string) string {
	if result == model.Refused && reason == needsApproval {
		return needsApproval
	}
	return result
}
