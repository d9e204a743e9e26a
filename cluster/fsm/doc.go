// Package fsm is the state machine that all Keyferry nodes share: the State, the commands that change it, the rules that
// authorize them, the audit log, and the encoding of log entries and snapshots.
//
// State is an immutable value, and Next applies a Command to it. The result depends only on the State and the log entry, so
// nodes that apply the same entries have the same State. Package cluster brings them those entries.
//
// The package uses no Raft, files or network, and knows no PKCS#11, package format or web pages. Plaintext keys and
// authentication codes never enter it. DESIGN.md lists the files by topic, and gives the reasons for the design.
package fsm
