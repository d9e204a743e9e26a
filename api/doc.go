// Package api declares the operations of Keyferry's JSON API, and has a client for them.
//
// Each operation is declared once, as an [Op] with its request and response types, its permission
// and its reach. The server's routes, the client, the OpenAPI document and the permission test
// derive from these declarations:
//
//	seat, err := api.SetLevel.Call(ctx, client, api.SetLevelRequest{Slot: "payments", Level: 3})
//
// # Requests
//
// A request is a struct. The tag of each field says where it is sent:
//
//	Slot  string    `path:"slot" json:"-"`           // in the path, for :slot
//	Wait  uint64    `query:"wait" json:"-"`           // in the query: string, []string, bool or uint64
//	Level int       `json:"level,omitzero"`           // in the JSON body
//	File  io.Reader `body:"application/jose" json:"-"` // as the body
//
// The server refuses unknown JSON fields, so optional fields have the omitzero option: a daemon
// that has not been restarted since an upgrade then understands the new command line. The OpenAPI
// document lists the fields without it as required. A query parameter with the option "required"
// is documented as such, and one with the option "flag" is true whenever it is present.
//
// # Documentation
//
// The comments on operations, types and fields become the descriptions in the OpenAPI document.
// Write them for users of the API, and run "make docs" after a change.
package api
