// Package nodecmd has the commands for nodes, their cluster and their identities: "nodes", "cluster", "init", "join", "identity",
// "protect", "unseal" and "jobs". Files are named after the verbs of "nodes", and after the other commands.
//
// "cluster restore" is in backupcmd.
package nodecmd
