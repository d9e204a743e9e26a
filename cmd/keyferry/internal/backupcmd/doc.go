// Package backupcmd has the commands for backups, restores and escrow: "backup", "escrow", "cluster restore" and "keys restore".
// Files are named after the verbs of "backup", and after the other commands. Answers of smart cards come from slotcmd.
package backupcmd
