package base

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/spf13/cobra"
)

// SlotRef returns the slot that the argument SLOT names.
func SlotRef(args []string) api.SlotRef { return api.SlotRef{Slot: args[0]} }

// IfChanged returns the value of a flag if it was given, and nil otherwise.
func IfChanged[T any](c *cobra.Command, flag string, value T) *T {
	if !c.Flags().Changed(flag) {
		return nil
	}
	return &value
}

// OnlyWith refuses flags that were given without the flag that they belong to.
func OnlyWith(c *cobra.Command, missing string, flags ...string) error {
	if i := slices.IndexFunc(flags, c.Flags().Changed); i >= 0 {
		return UsageError("--%s needs --%s", flags[i], missing)
	}
	return nil
}

// SlotArg is the RequestFunc of a command whose only argument is a slot.
func SlotArg(_ *cobra.Command, args []string) (api.SlotRef, error) { return SlotRef(args), nil }

// KeyRef returns the key that the arguments SLOT KEY name.
func KeyRef(args []string) api.KeyRef { return api.KeyRef{Slot: args[0], Key: args[1]} }

// EnvOr returns the value of an environment variable, or other if that is empty.
func EnvOr(name, other string) string { return cmp.Or(os.Getenv(name), other) }

// ConfirmFlag adds --confirm to a command that stores a key or a certificate.
func ConfirmFlag(c *cobra.Command, consent *issuing.Consent) {
	c.Flags().BoolVar(&consent.Confirm, "confirm", false, "accept the consequences that the command names without this flag")
}

// SplitList splits a comma-separated list, and drops empty items.
func SplitList(s string) []string {
	list := []string{}
	for part := range strings.SplitSeq(s, ",") {
		if part = strings.TrimSpace(part); part != "" && !slices.Contains(list, part) {
			list = append(list, part)
		}
	}
	return list
}

// SyncByFiles is the name of the synchronization mode that the API calls model.ByHand.
const SyncByFiles = "files"

// ReadSync converts the value of --sync for the API. It is empty if no mode was chosen.
func ReadSync(mode string) (string, error) {
	switch mode {
	case SyncByFiles:
		return model.ByHand, nil
	case "", model.Automatic, model.OnApproval, model.ByHand, model.ByDevice:
		return mode, nil
	}
	return "", UsageError("--sync must be one of automatic, approval, files, device, not %q", mode)
}
