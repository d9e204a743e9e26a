package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/outbound"
)

// ListDestinations returns the destinations for backups, without their secrets.
var ListDestinations = declare[Destinations](Spec{
	Name: "ListDestinations", Summary: "List the destinations for backups",
	Method: get, Path: "/backups/destinations", May: model.MayView, Reach: Network,
}, None{})

// Destinations is the response of ListDestinations.
type Destinations struct {
	Added   []model.Destination `json:"added"`             // Those of the whole cluster.
	Fixed   []outbound.Fixed    `json:"fixed"`             // Those in the configuration file of this node.
	Allowed []string            `json:"allowed_addresses"` // What this node may reach for added destinations and recipients.
}

// PutDestination adds a destination for the backups of all nodes, or changes the settings that it names. Each node
// uses it only if allowed_addresses in its configuration has the address. For an SFTP server, add the
// public key in the response to the authorized_keys of the user.
var PutDestination = declare[model.Destination](Spec{
	Name: "PutDestination", Summary: "Add or change a destination for backups",
	Method: put, Path: "/backups/destinations/:name", May: model.MayManageBackups, Reach: Network,
	Risky: []string{"backup destinations create"},
}, PutDestinationRequest{DestinationRef{"nas"}, outbound.DestinationSettings{Address: "/mnt/nas/keyferry"}})

// PutDestinationRequest is the request of PutDestination.
type PutDestinationRequest struct {
	DestinationRef
	outbound.DestinationSettings
}

// RemoveDestination removes an added destination from all nodes. The files in it stay, and no longer
// count as backups.
var RemoveDestination = declare[None](Spec{
	Name: "RemoveDestination", Summary: "Remove a destination for backups",
	Method: del, Path: "/backups/destinations/:name", May: model.MayManageBackups, Reach: Network,
	Risky: []string{"backup destinations remove"},
}, DestinationRef{"nas"})

// DestinationRef names a destination for backups.
type DestinationRef struct {
	Destination string `path:"name" json:"-"` // The name of the destination.
}

// ListRecipients returns the settings of the recipients that were added for the cluster, without their
// secrets. GetNotifications has their deliveries, and those of the configuration files.
var ListRecipients = declare[[]model.Recipient](Spec{
	Name: "ListRecipients", Summary: "List added recipients",
	Method: get, Path: "/notifications/recipients", May: model.MayView, Reach: Network,
}, Page{})

// PutRecipient adds a recipient of notifications for all nodes, or changes the settings that it names. Each node
// uses it only if allowed_addresses in its configuration has the server.
var PutRecipient = declare[model.Recipient](Spec{
	Name: "PutRecipient", Summary: "Add or change a recipient",
	Method: put, Path: "/notifications/recipients/:name", May: model.MayManageNodes, Reach: Network,
	Risky: []string{"notifications recipients create"},
}, PutRecipientRequest{RecipientRef{"pki-team"},
	outbound.RecipientSettings{Kind: "mail", To: []string{"pki@example.com"}, From: new("keyferry@example.com"), SMTP: new("mail.example.com:587")}})

// PutRecipientRequest is the request of PutRecipient.
type PutRecipientRequest struct {
	RecipientRef
	outbound.RecipientSettings
}

// RemoveRecipient removes an added recipient from all nodes.
var RemoveRecipient = declare[None](Spec{
	Name: "RemoveRecipient", Summary: "Remove a recipient",
	Method: del, Path: "/notifications/recipients/:name", May: model.MayManageNodes, Reach: Network,
}, RecipientRef{"pki-team"})

// RecipientRef names a recipient of notifications.
type RecipientRef struct {
	Recipient string `path:"name" json:"-"` // The name of the recipient.
}
