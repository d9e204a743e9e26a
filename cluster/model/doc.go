// Package model has the records that all nodes share, their limits, and the refusals. It knows neither the State nor a command.
//
// It is the lowest layer of the state machine: see ../fsm/DESIGN.md.
package model
