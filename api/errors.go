package api

import (
	"errors"

	"github.com/keyferry/keyferry/node/base/acts"
)

// A Code identifies the kind of an error. Codes are stable; messages are not.
type Code string

// Error codes.
const (
	Invalid         Code = "invalid"         // The request is malformed, too large or has a wrong value.
	Unauthenticated Code = "unauthenticated" // The API token is missing, wrong, expired or revoked.
	Denied          Code = "denied"          // The caller may not do this, or a password is wrong.
	NotOnNetwork    Code = "socket_only"     // The operation is available only on the node's Unix socket.
	NotFound        Code = "not_found"       // The object or the operation does not exist.
	Conflict        Code = "conflict"        // The request conflicts with something that exists.
	Changed         Code = "changed"         // The object has changed since it was read. Read it again.
	Expired         Code = "expired"         // Something that the request depends on has expired.
	Refused         Code = "refused"         // The action is not possible now. If confirm is set, it is possible with those fields set to true.
	Unconfirmed     Code = "unconfirmed"     // The change of a certificate needs "confirm": true.
	Unreviewed      Code = "unreviewed"      // The consequences differ from those of the review that the call names. Repeat the dry run.
	NeedsApproval   Code = "needs_approval"  // A policy applies, and approval was requested. The request says whether to repeat the call.
	Upgrade         Code = "upgrade"         // Some nodes must be upgraded first.
	Full            Code = "full"            // A limit of the cluster has been reached.
	NotMember       Code = "not_member"      // The node does not belong to a cluster.
	Destination     Code = "destination"     // A backup destination has failed.
	BadPackage      Code = "package"         // The package or receipt is damaged or cannot be trusted.
	Throttled       Code = "throttled"       // There were too many attempts. Wait as long as Retry-After says.
	Sealed          Code = "sealed"          // The node is sealed.
	NoLeader        Code = "no_leader"       // The cluster has no majority. Nothing was changed.
	Uncertain       Code = "uncertain"       // It is not known whether the change was made. Check before you repeat it.
	Behind          Code = "behind"          // The node has not received recent changes yet. Try again, or ask another node.
	Unavailable     Code = "unavailable"     // An HSM or another node does not answer. Try again.
	Offline         Code = "offline"         // The node that the path names is offline. Nothing was done there.
	DiskFull        Code = "disk_full"       // The disk of the node is full.
	DiskError       Code = "disk_error"      // The disk of the node has failed to write.
	Internal        Code = "internal"        // An unexpected error. The message has a reference to the node's log.

	NeedsOneTimePassword Code = "needs_one_time_password" // The password is correct, but the account also needs an authenticator code.
)

// Error codes that only clients get.
const (
	NoCredential  Code = "no_credential"  // The request has neither a client secret nor a client certificate.
	UnknownClient Code = "unknown_client" // No client has this credential.
	Suspended     Code = "suspended"      // The client is closed.
	RightDenied   Code = "right_denied"   // The client does not have the right to sign, or to decrypt.
	SlotDenied    Code = "slot_denied"    // The key is not in the slot of the client.
	KeyDenied     Code = "key_denied"     // The client may not use this key.
	UseDenied     Code = "use_denied"     // The purpose of the key or of its slot does not allow it.
	KeyUnusable   Code = "key_unusable"   // The attributes of the key do not allow it.
	BadCiphertext Code = "bad_ciphertext" // The ciphertext cannot be decrypted with this key and mechanism.
	NoKey         Code = "no_key"         // There is no such key.
	AmbiguousKey  Code = "ambiguous_key"  // Several keys have this name. Use the ID or the fingerprint.
	SlotClosed    Code = "slot_closed"    // The slot is not active on any node that has the key.
	Busy          Code = "busy"           // The HSM has too many requests. Try again.
)

// An Error is the reason why a request has failed.
type Error struct {
	Code     Code        `json:"code"`               // The kind of error, such as not_found. It does not change between versions.
	Message  string      `json:"message"`            // A human-readable description. It can change between versions.
	Reason   acts.Reason `json:"reason,omitempty"`   // Details of the code refused, where a program can react to them.
	Approval string      `json:"approval,omitempty"` // The ID of the request for approval.
	Confirm  []string    `json:"confirm,omitempty"`  // Fields of the request that must be true to proceed.
	Loss     string      `json:"loss,omitempty"`     // The ID of a loss. To accept it, repeat the call with it as the query parameter accept_loss.
}

func (e *Error) Error() string { return e.Message }

// An ErrorResponse is the body of each response with a status of 400 or more.
type ErrorResponse struct {
	Error Error `json:"error"`
}

// CodeOf returns the code of an error that a node has sent, and "" for any other.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

// NoOperation is the message of NotFound for a path that the node does not serve.
const NoOperation = "this node has no such operation: check the path, or upgrade the node and restart its daemon"
