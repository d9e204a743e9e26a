// Package commands has the messages that change the State: their fields, the checks of their form, their words in the audit log, and
// their encoding as log entries. It cannot apply one.
//
// Package rules says who may send a command, and package fsm what it does: see ../fsm/DESIGN.md.
package commands
