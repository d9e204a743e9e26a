// Package hsmcmd has the command "hsm", which shows HSMs, and adds and probes their modules. Files are named after its verbs.
package hsmcmd
