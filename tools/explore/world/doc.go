// Package world is the cluster on which the explorer plays one history. A [World] runs the daemons, agents and commands, reads the
// tokens, and keeps the [Record] of what they should contain. [World.Settle] waits until Keyferry's promises hold, or returns the
// [Violation]. See ../DESIGN.md.
package world
