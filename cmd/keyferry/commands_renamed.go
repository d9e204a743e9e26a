package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// renamedCommands maps the names that releases up to 1.2.0 accepted to the commands for their jobs. These are only suggested, never run.
var renamedCommands = map[string]string{
	"api-tokens whoami":             "api-tokens show",
	"backup change list":            "backup change",
	"backup checklist list":         "backup checklist",
	"backup destinations test":      "backup test",
	"backup now":                    "backup create",
	"clients resume":                "clients open",
	"cluster invite":                "nodes invite",
	"cluster locate":                "nodes locate",
	"cluster losses":                "nodes show --losses",
	"cluster remove":                "nodes remove",
	"cluster replace":               "nodes replace",
	"cluster set":                   "cluster settings",
	"cluster show":                  "status",
	"cluster stolen":                "nodes stolen",
	"cluster vote":                  "nodes vote",
	"coverage":                      "keys list",
	"custody":                       "slots codes",
	"domains remove-spare":          "domains spare --remove",
	"escrow recover":                "keys restore --escrow",
	"first-code":                    "setup-code",
	"ident":                         "identity",
	"identity store-pic":            "identity store-identity",
	"identity store-poc":            "identity store-owner",
	"keys close-export":             "keys exports --close",
	"keys crl download":             "keys crl show --file",
	"keys destroyed":                "keys list --show destroyed",
	"keys end-import":               "keys prepare-import --end",
	"keys put-back-certificate":     "keys certificate-history --put-back",
	"keys vanished":                 "keys list --show vanished",
	"keys withdraw-destruction":     "keys restore --destroyed",
	"nodes losses":                  "nodes show --losses",
	"notifications list":            "notifications",
	"notifications recipients test": "notifications test",
	"people password":               "people reset-password",
	"programs":                      "clients, applications",
	"signing":                       "clients",
	"slots custody":                 "slots custodians",
	"slots policy":                  "slots sync",
	"slots rotate":                  "slots rotate-code",
	"slots rotation":                "slots rotate-code --days",
	"slots schedule-rotation":       "slots rotate-code --days",
	"slots try":                     "slots check-code",
	"slots uses":                    "slots purposes",
	"sync build":                    "sync create",
	"sync keep":                     "keys restore",
	"sync receipt":                  "sync export --receipt, sync import",
	"sync restore":                  "keys restore",
}

// renamedFlags does the same for flags.
var renamedFlags = map[string]string{
	"act":             "action",
	"not-extractable": "non-extractable",
	"result":          "result-file",
	"seal":            "non-extractable",
	"use":             "purpose",
	"uses-of-keys":    "purposes-of-keys",
}

// refuseRenamed returns an error if a word after c is one of renamedCommands.
func refuseRenamed(c *cobra.Command, word string) error {
	name := strings.TrimPrefix(c.CommandPath()+" "+word, "keyferry ")
	commands, renamed := renamedCommands[name]
	if !renamed {
		return nil
	}
	return noSuchCommand(name, strings.Split(commands, ", "))
}
