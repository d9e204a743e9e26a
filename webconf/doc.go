// Package webconf is the web console and the JSON API that every node serves.
//
// This package has the server with its listeners, and routes.go, which collects the routes of all features. The pages of a feature are in
// its package below internal, such as slotpages. Their handlers read the request from a base.Call, ask the node, and answer with a page.
//
// DESIGN.md has the reasons.
package webconf
