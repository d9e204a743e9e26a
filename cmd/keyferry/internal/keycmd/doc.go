// Package keycmd has the commands for keys and their synchronization: "keys", "sync" and "wait".
// Files are named after the verbs of "keys", and after the other commands.
//
// Other verbs of "keys" are in certcmd (certificates and revocation lists), backupcmd (restore) and peoplecmd (access).
package keycmd
