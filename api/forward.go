package api

import (
	"net/url"
	"slices"
)

// OnPrefix comes before the path of an operation, after Prefix and with the name of a node, to run it on that node.
const OnPrefix = "/on/"

// forwardable lists the operations that a node runs for callers of another: the actions that WebConf offers for several nodes, and what
// a caller has to read for them. Root on that node can use them, so never add one that creates a credential or returns a secret.
func forwardable() []*Operation {
	return []*Operation{
		ListSlots.Operation, ListLocalHSMs.Operation, PreviewSlot.Operation, GetSyncPolicy.Operation, GetUnsavedKeys.Operation, ListJobs.Operation,
		InspectToken.Operation, CreateSlot.Operation, RemoveSlot.Operation, DeactivateSlot.Operation, TestSlot.Operation,
		ChangeCode.Operation, SetMode.Operation, RotateCode.Operation, TryCode.Operation, PrepareCustody.Operation, LeaveCustody.Operation,
		CreateBackup.Operation, TestDestinations.Operation, RestartApplication.Operation,
		GetTransportKey.Operation, ImportKey.Operation, SetProtection.Operation, RenewIdentity.Operation, Reload.Operation,
	}
}

// Forwards reports whether the operation can be called through another node.
func (o *Operation) Forwards() bool { return slices.Contains(forwardable(), o) }

// On returns a client whose calls the node of c passes on to another node.
func (c *Client) On(node string) *Client {
	other := *c
	other.base += OnPrefix + url.PathEscape(node)
	return &other
}
