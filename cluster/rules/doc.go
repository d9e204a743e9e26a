// Package rules says of each command who may send it, what it concerns, and which policies it must pass. It changes no State.
//
// Of is the entry. ../fsm/DESIGN.md gives the reasons for the design.
package rules
