// Package clientcmd has the commands for programs that use keys: "clients" and "applications".
// Files are named after the verbs of "clients", and after the other commands.
package clientcmd
