package api

import _ "embed"

// GetOpenAPI returns the OpenAPI 3.1 document of this node's version.
var GetOpenAPI = declare[File](Spec{
	Name: "GetOpenAPI", Summary: "Get the OpenAPI document",
	Method: get, Path: "/openapi.json", Reach: Public, Produces: JSON,
}, None{})

// OpenAPI is the document that "make docs" generates from this package.
//
//go:embed openapi.json
var OpenAPI string
