// Package slotcmd has the commands for slots and for what opens them: "slots", "custodians", "card", "domains" and "forecast".
// Files are named after the verbs of "slots", and after the other commands. "slots test" is in selftest.go, and "slots access" in peoplecmd.
package slotcmd
