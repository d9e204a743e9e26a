package node

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
)

const invitationPrefix = "kfn_"

// maxInvited limits the nodes that are invited in one action.
const maxInvited = 32

// CheckInvited checks the names of nodes that are invited together, so that a slip in one of them leaves no invitations.
func CheckInvited(names []string) error {
	if len(names) > maxInvited {
		return acts.Refuse("invite at most %d nodes at once", maxInvited)
	}

	for i, name := range names {
		if err := model.CheckNodeName(name); err != nil {
			return acts.Refusing(err)
		}
		if slices.Contains(names[:i], name) {
			return acts.Refuse("%s is named twice", name)
		}
	}
	return nil
}

// Text returns the fingerprint, code and address as one value to paste. It is as secret as the code.
func (i Invitation) Text() string {
	sum, _ := cluster.ParseFingerprint(i.Fingerprint) // one that is malformed then matches no node
	return text.Pack(invitationPrefix, sum[:], []byte(i.Code+" "+i.Address))
}

// ParseInvitation reads what Invitation.Text returns. Its errors do not repeat the value.
func ParseInvitation(pasted string) (Invitation, error) {
	b, ok := text.Unpack(invitationPrefix, pasted)
	if !ok {
		return Invitation{}, acts.Refuse("this is not an invitation: paste the long value that starts with %s", invitationPrefix)
	}
	if len(b) <= sha256.Size {
		return Invitation{}, acts.Refuse("the invitation is incomplete or was changed: copy it again")
	}
	code, address, _ := strings.Cut(string(b[sha256.Size:]), " ")
	return Invitation{Fingerprint: hex.EncodeToString(b[:sha256.Size]), Code: code, Address: address}, nil
}
