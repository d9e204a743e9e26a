package cluster

import "github.com/keyferry/keyferry/internal/cluster/fsm"

// These names of package fsm were never released here. They go when no package uses them any more.

// ProtocolWiped is [fsm.ProtocolWiped].
const ProtocolWiped = fsm.ProtocolWiped
