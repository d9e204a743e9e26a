#!/bin/sh
# Generates a client from the document of $node1, and runs main.go with it. The current directory has owner.pem and ci.token.
set -eu
mkdir client
cp "$(dirname "$0")/main.go" client
cd client
curl -sSf --cacert ../owner.pem -O "${node1:?}/api/v1/openapi.json"
go mod init client
go run github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.9.0 -generate types,client -package main -o client.go openapi.json
go get github.com/oapi-codegen/runtime@v1.9.1
go mod tidy
go build -o ../generated .
cd ..
SSL_CERT_FILE=owner.pem ./generated
