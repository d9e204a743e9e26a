package words

import "github.com/keyferry/keyferry/cluster/model"

// LinkAdvice goes with each one-time link.
const LinkAdvice = "The link works once, within 7 days. Give it to the person directly, and not through the company's mail or chat: " +
	"anyone who reads it first can take the account."

// LinkWarning says what a link lacks on a node where passkeys are impossible for a reason. It returns "" for nil.
func LinkWarning(reason error) string {
	if reason == nil {
		return ""
	}
	return "A link that is used on this node adds no passkey. The account can then do little more than view, until it gets a new link. " +
		Sentence(reason.Error())
}

// AccountRoles is RolesWords, and marks the roles that the account withholds.
func AccountRoles(roles []model.RoleGrant, isWithheld func(model.RoleGrant) bool) []string {
	list := RolesWords(roles)
	for i, r := range roles {
		if isWithheld(r) {
			list[i] = RolesWords([]model.RoleGrant{{Role: r.Role, Slots: r.Slots}})[0] + " (withheld: the last login lacked the group " + r.Group + ")"
		}
	}
	return list
}
