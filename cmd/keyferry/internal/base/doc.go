// Package base has what the commands of several features share. An App holds the streams and the global flags of one run.
// With it, commands call a node (run.go, client.go), print (print.go, tables.go, words*.go), prompt (prompts.go), read and write
// files, show the consequences of a change (review.go), and run on several nodes (nodes.go).
//
// It imports no package of a feature. What only one feature uses belongs in that feature's package.
package base
