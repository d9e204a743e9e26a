package apiserver

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/outbound"
)

func outboundRoutes() []route {
	return []route{
		handle(api.ListDestinations, listDestinations),
		handle(api.PutDestination, putDestination),
		handle(api.RemoveDestination, removeDestination),
		handle(api.ListRecipients, listRecipients),
		handle(api.PutRecipient, putRecipient),
		handle(api.RemoveRecipient, removeRecipient),
	}
}

func listDestinations(c *call, _ api.None) (api.Destinations, error) {
	return api.Destinations{Added: byName(c.m.State().Destinations), Fixed: append([]outbound.Fixed{}, c.m.Outbound.Fixed()...),
		Allowed: append([]string{}, c.m.Outbound.Allowed()...)}, nil
}

func putDestination(c *call, q api.PutDestinationRequest) (model.Destination, error) {
	return c.m.Outbound.SetDestination(c.ctx, c.caller(), q.Destination, q.DestinationSettings)
}

func removeDestination(c *call, q api.DestinationRef) (api.None, error) {
	return api.None{}, c.m.Outbound.RemoveDestination(c.ctx, c.caller(), q.Destination)
}

func listRecipients(c *call, p api.Page) ([]model.Recipient, error) {
	return paginate(c, p, byName(c.m.State().Recipients), func(r model.Recipient) string { return r.Name })
}

func putRecipient(c *call, q api.PutRecipientRequest) (model.Recipient, error) {
	return c.m.Outbound.SetRecipient(c.ctx, c.caller(), q.Recipient, q.RecipientSettings)
}

func removeRecipient(c *call, q api.RecipientRef) (api.None, error) {
	return api.None{}, c.m.Outbound.RemoveRecipient(c.ctx, c.caller(), q.Recipient)
}

// byName returns the values of a map in the order of their keys, and never nil.
func byName[T any](m map[string]T) []T {
	list := []T{}
	for _, name := range slices.Sorted(maps.Keys(m)) {
		list = append(list, m[name])
	}
	return list
}
