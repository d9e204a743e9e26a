package main

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/members/settings"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// completionTimeout limits how long the shell waits for a node.
const completionTimeout = 3 * time.Second

// A source returns the values that the shell offers. slot is the slot that the command line names so far, if any.
// Errors are dropped, because a shell has no place to show them.
type source func(ctx context.Context, c *api.Client, slot string) []string

func fixed(values ...string) source {
	return func(context.Context, *api.Client, string) []string { return values }
}

// listedBy returns the names of what an operation lists.
func listedBy[Q, T any](op api.Op[Q, []T], name func(T) string) source {
	return func(ctx context.Context, c *api.Client, _ string) []string {
		list, _ := op.Call(ctx, c, *new(Q))
		return base.Each(list, name)
	}
}

func both(first, second source) source {
	return func(ctx context.Context, c *api.Client, slot string) []string {
		return slices.Concat(first(ctx, c, slot), second(ctx, c, slot))
	}
}

func slotNames(ctx context.Context, c *api.Client, _ string) []string {
	list, _ := api.ListSlots.Call(ctx, c, api.None{})
	return base.Each(list.Slots, func(s model.Slot) string { return s.Label })
}

func keyNames(ctx context.Context, c *api.Client, slot string) []string {
	list, _ := api.ListKeys.Call(ctx, c, api.ListKeysRequest{Slot: slot})
	return base.Each(list, func(k coverage.KeyCoverage) string { return cmp.Or(k.Key.Label, k.Key.ID) })
}

func nodeNames(ctx context.Context, c *api.Client, _ string) []string {
	s, _ := api.GetStatus.Call(ctx, c, api.None{})
	return base.Each(s.Nodes, func(n api.NodeStatus) string { return n.Name })
}

func destinationNames(ctx context.Context, c *api.Client, _ string) []string {
	v, _ := api.ListDestinations.Call(ctx, c, api.None{})
	return append(base.Each(v.Added, func(d model.Destination) string { return d.Name }), base.Each(v.Fixed, func(d outbound.Fixed) string { return d.Name })...)
}

func recipientNames(ctx context.Context, c *api.Client, _ string) []string {
	v, _ := api.GetNotifications.Call(ctx, c, api.None{})
	return base.Each(v.Recipients, func(r notify.RecipientView) string { return r.Name })
}

// keyTypes returns the types that the HSM of a slot offers, or else the usual ones.
func keyTypes(ctx context.Context, c *api.Client, slot string) []string {
	offer, err := api.GetKeyOffer.Call(ctx, c, api.SlotRef{Slot: slot})
	if err != nil {
		return []string{"ec-p256", "ec-p384", "ec-p521", "rsa-2048", "rsa-3072", "rsa-4096", "ed25519", "aes-256", "aes-256-wrap", "hmac-256"}
	}
	return base.Each(offer.Types, func(t issuing.KeyType) string { return t.Name })
}

// sourceOf returns the values of an argument or flag, by its name in lowercase. It returns nil for free text.
func sourceOf(name string) source {
	applications := listedBy(api.ListApplications, func(a model.App) string { return a.Name })
	clients := listedBy(api.ListSigningClients, func(c signing.ClientStatus) string { return c.Name })
	switch name {
	case "slot", "ca-slot":
		return slotNames
	case "key", "ca":
		return keyNames
	case "node", "nodes", "to", "trusted", "trusting":
		return nodeNames
	case "account", "accounts", "as", "holders", "who":
		return listedBy(api.ListPeople, func(p people.Person) string { return p.Name })
	case "client":
		return clients
	case "application", "after":
		return applications
	case "program":
		return both(applications, clients)
	case "destination":
		return destinationNames
	case "recipient":
		return recipientNames
	case "api-token":
		return listedBy(api.ListTokens, func(t authn.Token) string { return t.ID })
	case "request":
		return listedBy(api.ListApprovals, func(v approvals.View) string { return v.ID })
	case "job":
		return listedBy(api.ListJobs, func(j acts.Job) string { return j.ID })
	case "package":
		return listedBy(api.ListPackages, func(p coverage.PackageView) string { return p.ID })
	case "type":
		return keyTypes
	case "types":
		return fixed(model.KeyFamilies()...)
	case "role":
		return fixed(model.Roles()...)
	case "rights":
		return fixed(model.ClientRights()...)
	case "purpose", "new-keys":
		return fixed(model.KeyKinds()...)
	case "allow":
		return fixed(model.Uses()...)
	case "action":
		return fixed(append(base.Each(model.PolicyActs(), func(p model.PolicyAct) string { return p.Act }), model.TwoPerson, model.TwoPersonAll)...)
	case "setting":
		return fixed(settings.Keys()...)
	case "output":
		return fixed("table", "json")
	}

	if strings.Contains(name, "|") {
		return fixed(strings.Split(name, "|")...)
	}
	return nil
}

// fileWords are the names of the arguments, and of the values of flags, for which the shell offers files.
var fileWords = []string{"file", "directory", "file|directory", "path", "library"}

// addCompletion derives what the shell offers from the names of a command's arguments.
func addCompletion(a *base.App, c *cobra.Command) {
	if list := placeholders(c); c.ValidArgsFunction == nil && len(list) > 0 {
		c.ValidArgsFunction = func(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			open := slices.DeleteFunc(slices.Clone(list), func(p placeholder) bool { return c.Flags().Changed(strings.ToLower(p.name)) })
			if len(open) == 0 || (len(args) >= len(open) && !open[len(open)-1].repeats) {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			name := strings.ToLower(open[min(len(args), len(open)-1)].name)
			if name == "name" && c.Name() == "remove" { // in "NOUN remove NAME", NAME is one of the objects that the noun lists
				name = otherNumber(c.Parent().Name())
			}
			if slices.Contains(fileWords, name) {
				return nil, cobra.ShellCompDirectiveDefault
			}
			return complete(a, c, sourceOf(name), slotOf(c, args), "", typed)
		}
	}
}

// addFlagCompletion does the same for the values of flags, in c and below it. Cobra keeps these functions in a global table, and with
// them all commands, so they are added only when a shell asks.
func addFlagCompletion(a *base.App, c *cobra.Command) {
	for _, sub := range c.Commands() {
		addFlagCompletion(a, sub)
	}
	add := func(f *pflag.Flag) {
		_ = c.RegisterFlagCompletionFunc(f.Name, flagCompletion(a, f)) // a flag that commands share has one already
	}
	c.Flags().VisitAll(add)
	c.PersistentFlags().VisitAll(add)
}

func flagCompletion(a *base.App, f *pflag.Flag) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		value, usage := pflag.UnquoteUsage(f)
		from := sourceOf(f.Name)
		slot := slotOf(c, args)
		switch {
		case slices.Contains(fileWords, value):
			return nil, cobra.ShellCompDirectiveDefault
		case f.Annotations[base.ChoicesAnnotation] != nil:
			from = fixed(f.Annotations[base.ChoicesAnnotation]...)
		case value == "account":
			from = sourceOf(value)
		case f.Value.Type() == "int":
			from = nil
		case value == "nodes" && strings.Contains(usage, "all,"):
			from = both(fixed(base.AllNodes), from)
		case f.Name == "ca" && c.Flags().Changed("ca-slot"):
			slot = c.Flag("ca-slot").Value.String()
		}

		before := typed[:strings.LastIndex(typed, ",")+1] // the other items of a list
		return complete(a, c, from, slot, before, typed)
	}
}

// slotOf returns the slot that an unfinished command line names.
func slotOf(c *cobra.Command, args []string) string {
	if f := c.Flag("slot"); f != nil && f.Changed {
		if list, ok := f.Value.(pflag.SliceValue); ok {
			return append(list.GetSlice(), "")[0]
		}
		return f.Value.String()
	}
	if list := placeholders(c); len(list) > 0 && list[0].name == "SLOT" && len(args) > 0 {
		return args[0]
	}
	return ""
}

// complete asks the node for the values of a source, and returns those that begin with what was typed. before is put in front of each value:
// it has the earlier items of a comma-separated list.
func complete(a *base.App, c *cobra.Command, from source, slot, before, typed string) (offers []string, _ cobra.ShellCompDirective) {
	if from == nil || a.ChooseNode(c, nil) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(c.Context(), completionTimeout)
	defer cancel()
	for _, name := range from(ctx, a.Client(), slot) {
		// Programs choose the labels of keys, and the scripts of shells expand some characters.
		safe := base.Printable(name) == name && !strings.ContainsAny(name, "`$\\")
		if offer := before + name; safe && strings.HasPrefix(offer, typed) && !slices.Contains(offers, offer) {
			offers = append(offers, offer)
		}
	}
	return offers, cobra.ShellCompDirectiveNoFileComp
}
