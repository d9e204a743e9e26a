// Package views removes from a State, and from refusals, the isolated slots that somebody does not see. A view is for display only.
package views
