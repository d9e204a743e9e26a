package clientcmd

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
)

// A ListedProgram is an application or a client.
type ListedProgram struct {
	Name  string   `json:"name"`
	Kind  string   `json:"kind"`
	Slots []string `json:"slots"`
	Note  string   `json:"note,omitempty"`
}

// ListPrograms returns the programs of a slot.
func ListPrograms(ctx context.Context, a *base.App, slot string) ([]ListedProgram, error) {
	apps, errApps := api.ListApplications.Call(ctx, a.Client(), api.Page{})
	clients, errClients := api.ListSigningClients.Call(ctx, a.Client(), api.Page{})
	list := []ListedProgram{}
	for _, app := range apps {
		list = append(list, ListedProgram{Name: app.Name, Kind: "application", Slots: app.Slots})
	}

	for _, c := range clients {
		kind := "HTTPS client"
		if c.PKCS11 || c.Replicas {
			kind = "PKCS#11 client"
		}
		list = append(list, ListedProgram{c.Name, kind, []string{c.Slot}, clientNote(c)})
	}

	slices.SortStableFunc(list, func(a, b ListedProgram) int { return strings.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(list, func(p ListedProgram) bool { return !slices.Contains(p.Slots, slot) }), cmp.Or(errApps, errClients)
}
