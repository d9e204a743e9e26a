// Package wording tests that what users read keeps to the glossary, docs/concepts/glossary.md, and that messages are short.
//
// It reads the templates and scripts of WebConf, the sentences in the Go code, the guides, the API reference and the packaging.
// Identifiers and comments are free. The words to avoid, and the few exceptions, are in retired_test.go.
//
// The package has only tests and imports nothing else of Keyferry, so it is quick to run:
//
//	go test ./tools/wording
package wording
