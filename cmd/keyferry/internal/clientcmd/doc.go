// Package clientcmd has the commands for programs that use keys: "clients", "applications" and "programs".
// Files are named after the verbs of "clients", and after the other commands.
package clientcmd
