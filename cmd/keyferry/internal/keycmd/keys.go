package keycmd

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

// KeysCommand returns "keyferry keys". The table of commands adds the verbs of other features.
func KeysCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "keys",
		Short: "List, show, create, import, certify, rename and destroy keys",
		Long: `Create a key and its certificate, rename or remove it on this node, or destroy it on every node. Name a key
by its label, its ID (hexadecimal), or at least 8 characters of its fingerprint. If several keys of the
slot match, they are listed and nothing is changed.`,
	}
	c.AddCommand(
		keysList(a), keysShow(a), keysCreate(a), keysImport(a), keysRename(a), keysPurpose(a), keysAccept(a), keysRemove(a),
		keysDestroy(a), keysForgetDestroyed(a), keysConfirmLoss(a),
		keysPrepareImport(a), keysOpenExport(a), keysExport(a), keysExports(a),
	)
	return c
}

// findKey returns the key that the arguments [SLOT] KEY name. Without a slot, only one may have that label.
func findKey(a *base.App, c *cobra.Command, args []string) (api.KeyRef, error) {
	if len(args) == 2 {
		return base.KeyRef(args), nil
	}
	if c.Flags().Changed("slot") {
		return api.KeyRef{}, base.UsageError("name the key. %s", base.UsageLine(c))
	}
	list, err := api.ListKeys.Call(c.Context(), a.Client(), api.ListKeysRequest{Text: args[0]})
	if err != nil {
		return api.KeyRef{}, err
	}
	list = slices.DeleteFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label != args[0] })
	slots := slices.Compact(base.Each(list, func(k coverage.KeyCoverage) string { return k.Slot }))
	if len(slots) != 1 {
		return api.KeyRef{}, base.UsageError(`%d slots have a key with the label %q: name the slot and the key, as "keyferry keys list" shows them`,
			len(slots), args[0])
	}
	return api.KeyRef{Slot: slots[0], Key: args[0]}, nil
}

// alsoOn says what a change means for other nodes that see the same token.
func alsoOn(nodes, what string) string {
	if nodes == "" {
		return ""
	}
	return "; " + base.SameTokenOn(strings.Fields(nodes)) + ", so " + what
}
