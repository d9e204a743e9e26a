// Package fsm applies commands: Next authorizes a log entry, checks its policies, makes the next State and writes the audit entry. The
// result depends only on the State and the entry, so nodes that apply the same entries have the same State. Package cluster brings
// them those entries.
//
// The package also answers what takes a trial on a copy of the State, such as which approvals a command needs, and what it would lose.
//
// It is the top layer of the state machine, which uses no Raft, files or network. Plaintext keys and authentication codes never enter
// it. DESIGN.md lists the layers and their files, and gives the reasons for the design.
package fsm
