package base

import (
	"net/url"
	"strings"

	"github.com/keyferry/keyferry/node/status/paths"
)

// Addresses of pages to which the menu or several features lead. Package paths has those that other interfaces need too.
const (
	CardsPath       = "/backups/cards"   // the smart cards for backups
	ChangeCodePath  = "/backups/change"  // the change of the recovery code
	ConnectPath     = "/new-program"     // the choice between an application and a signing client
	RestoreFlowPath = "/backups/restore" // where a node of a restored cluster gets its slots and keys
	PINPath         = "/cards/pin"       // the change of a smart card's PIN
	ProgramsPath    = "/applications"    // the list of applications and clients
	RestoreKeysPath = "/backups/keys"    // the restore of keys from a backup
)

// DestinationGuide explains the destinations of backups.
const DestinationGuide = "backups#2-add-a-destination-on-another-machine"

// LocalPath is a path of this console, or "/": what comes from a form or an address must not lead
// elsewhere.
func LocalPath(s string) string {
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "" || u.Host != "" || u.User != nil || !strings.HasPrefix(s, "/") ||
		strings.HasPrefix(s, "//") || strings.ContainsAny(s, "\\\r\n\t") {
		return "/"
	}
	return s
}

// TakeTokenPath returns the address of the form that makes a slot of an existing token.
func TakeTokenPath(module, serial, label string) string {
	return "/new-slot?" + url.Values{"module": {module}, "serial": {serial}, "label": {label}}.Encode()
}

// PathOn returns the address of a page on a node, for a page of the node here.
func PathOn(here, node, path string) string {
	if node == here {
		return path
	}
	return paths.On(node, path)
}
