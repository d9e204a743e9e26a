// Package state has the State that all nodes share, the questions that it answers, and its snapshots. A State is immutable: only
// package fsm makes the next one.
//
// ../fsm/DESIGN.md gives the reasons for the design.
package state
