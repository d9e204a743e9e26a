// Package doclinks tests that the Markdown files of the repository refer only to files and headings that exist.
//
// It checks relative links, their anchors, and code spans that name a file. A code span names a file if it ends like a source
// file, as in `state.go`, or begins with a directory of the repository, as in `cluster/link`. Such a name is relative to the
// document or to the root of the repository, and may contain the wildcard *.
//
// The package has only tests and imports nothing else of Keyferry, so it is quick to run after moving a file:
//
//	go test ./tools/doclinks
package doclinks
