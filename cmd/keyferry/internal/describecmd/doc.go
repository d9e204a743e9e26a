// Package describecmd has the commands "description export", "description diff" and "description apply". They use only the API, and
// keep no state: each run compares the file with what the cluster has then.
//
// Package description has the file, and package plan finds the steps that lead to it.
package describecmd
