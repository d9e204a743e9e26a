package openapi

import (
	"fmt"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
)

func securitySchemes() openapi3.SecuritySchemes {
	bearer := func(description string) *openapi3.SecuritySchemeRef {
		return &openapi3.SecuritySchemeRef{Value: &openapi3.SecurityScheme{Type: "http", Scheme: "bearer", Description: description}}
	}
	return openapi3.SecuritySchemes{
		"apiToken":     bearer("An API token of an account."),
		"signingToken": bearer("The client secret of a client. A client with a certificate uses mutual TLS instead."),
	}
}

func security(op *api.Operation) *openapi3.SecurityRequirements {
	switch op.Reach {
	case api.Network:
		return &openapi3.SecurityRequirements{{"apiToken": {}}}
	case api.SigningClients:
		return &openapi3.SecurityRequirements{{"signingToken": {}}}
	}
	return &openapi3.SecurityRequirements{}
}

var reachNames = map[api.Reach]string{api.SocketOnly: "socket", api.Network: "network", api.SigningClients: "signing-clients", api.Public: "public"}

func accessExtensions(op *api.Operation) map[string]any {
	extensions := map[string]any{"x-reach": reachNames[op.Reach]}
	if op.IsRisky() {
		extensions["x-dry-run"] = true
	}
	if op.May != "" {
		extensions["x-permission"] = op.May
	}
	return extensions
}

// accessText describes who may call an operation.
func accessText(op *api.Operation) string {
	switch op.Reach {
	case api.SocketOnly:
		return "**Only on the node's Unix socket.** An API token cannot call it."
	case api.SigningClients:
		return "**Only for clients,** over HTTPS."
	case api.Public:
		return "**Needs no token.**"
	}

	rights := model.Rights()
	right := rights[slices.IndexFunc(rights, func(r model.Right) bool { return r.Permission == op.May })]
	who := "role " + strings.Join(right.Roles, " or ")
	switch {
	case right.Everyone:
		who = "every account"
	case len(right.Roles) == len(model.Roles()):
		who = "any role"
	case right.PerSlot:
		who += ", for the slot"
	}

	return fmt.Sprintf("**Permission** `%s`: %s.", op.May, who)
}
