package fsm

import (
	"reflect"
	"slices"
	"strconv"
)

// Protocol is the version of the commands and of what they mean that this program speaks. It goes up
// with every change that an older program would not follow: a new kind of command, a new field of one, a new permission, a
// different effect or limit. The leader proposes nothing that a member's Protocol does not cover.
//
// So a cluster can be upgraded node by node: as long as one member speaks an older Protocol, all write only what that
// one reads, also in snapshots. What is new begins with the last node.
const Protocol = 8

// Protocols in which something began that cannot be told by a command alone.
const (
	ProtocolIDs       = 2 // requests have ids
	protocolDescribed = 2 // snapshots describe each key once: see snapshot_keys.go
	protocolCutIDs    = 3 // the ID of a key may be cut: see keys_limits.go
	ProtocolReasons   = 3 // refusals are recorded as codes: see refusals.go
	protocolByDevice  = 3 // HSMs may copy keys themselves
	protocolOperator  = 3 // there is the role backup operator
	protocolGuards    = 3 // votes and requests end with their node, and tokens wait to take part: see approvals_vouch.go, slots_guards.go
	protocolRestore   = 4 // a restore keeps the guards of slots and the purposes of keys, and suspends signing clients: see restore_slots.go
	protocolAccess    = 4 // removed tokens are remembered, and authorization compares who has access: see slots_former_tokens.go, access_widening.go
	protocolForward   = 4 // there is NoteForwarded
	protocolMoves     = 5 // a member may take the recorded address of another
	protocolScopes    = 6 // audit entries name their slots and keys: see audit_scope.go
	protocolNeeded    = 6 // there is Account.Needed
	ProtocolVoter     = 6 // there is Meta.Voter
)

// Protocol is the highest Protocol that all members follow; 0 while there are none. It never goes down.
func (s *State) Protocol() int {
	low := 0
	for _, n := range s.Nodes {
		if low == 0 || n.Protocol < low {
			low = n.Protocol
		}
	}
	return low
}

// Older are the members that an upgrade has not come to yet: others speak a newer Protocol than they.
func (s *State) Older() []string {
	newest := 0
	for _, n := range s.Nodes {
		newest = max(newest, n.Protocol)
	}
	return slices.DeleteFunc(sorted(s.Nodes), func(name string) bool { return s.Nodes[name].Protocol == newest })
}

// Follows refuses a command that some member's program would not understand.
func (s *State) Follows(cmd Command) error {
	return CheckProtocol(s, cmd, Actor{})
}

// CheckProtocol is State.Follows for a command together with its actor.
func CheckProtocol(s *State, cmd Command, actor Actor) error {
	if s.Protocol() >= Protocol {
		return nil // as long as nobody upgrades
	}
	need := max(protocol(cmd), fieldsSince(reflect.ValueOf(actor)))
	for _, name := range sorted(s.Nodes) {
		if n := s.Nodes[name]; n.Protocol < need {
			return Errorf(Upgrade, "node %q runs an older program (%s), which does not know this yet, and must be upgraded first", name, n.Version)
		}
	}
	return nil
}

// protocol is the lowest Protocol that follows cmd.
func protocol(cmd Command) int {
	need := max(kinds[cmd.Kind()].since, grants[permission(cmd)].since, fieldsSince(reflect.ValueOf(cmd)))
	switch c := cmd.(type) {
	case *RequestApproval:
		if asked, err := c.command(); err == nil {
			need = max(need, protocol(asked))
		}
	case *AddSigningClient:
		need = max(need, protocolOfRights(c.Client.Rights))
	case *ChangeSigningClient:
		need = max(need, protocolOfRights(c.Rights))
	case *ReportSigned:
		if slices.Contains([]string{Agreements, Wrappings, Unwrappings}, c.Operation) {
			need = max(need, protocolDataKeys)
		}
	case *SetSync:
		if c.Sync.Mode == ByDevice {
			need = max(need, protocolByDevice)
		}
		if slices.Contains(c.Sync.Types, familyMLDSA) {
			need = max(need, ProtocolMLDSA)
		}
	case *PutEscrowed:
		if len(c.Escrowed.Wrapped) > maxWrapped {
			need = max(need, ProtocolMLDSA)
		}
	case *PutAccount:
		if slices.ContainsFunc(c.Roles, func(r RoleGrant) bool { return r.Role == BackupOperator }) {
			need = max(need, protocolOperator)
		}
	case *RecordNote:
		if c.Act == NoteForwarded {
			need = max(need, protocolForward)
		}
		if slices.Contains(wrongSecretActs, c.Act) {
			need = max(need, ProtocolWrongSecrets)
		}
		if slices.Contains(restoreNotes, c.Act) {
			need = max(need, ProtocolRestoreNotes)
		}
		if slices.Contains(hsmNotes, c.Act) {
			need = max(need, ProtocolHSMEvents)
		}
	case *DismissItem:
		if slices.Contains(setupItems, c.Item) {
			need = max(need, ProtocolSetup)
		}
		if slices.Contains(recheckItems, c.Item) {
			need = max(need, protocolRecheck)
		}
		if c.Item == ItemAccess || c.Item == ItemClosed {
			need = max(need, ProtocolProtections)
		}
	case *ImportCRL:
		if len(c.List.DER) == 0 {
			need = max(need, ProtocolLongCRLs)
		}
	case *KeepCertificate:
		if c.Record.As == KeptLatest {
			need = max(need, ProtocolLatest)
		}
		if c.Record.As == KeptFalseIssuer {
			need = max(need, ProtocolFalseIssuers)
		}
	case *BeginAct:
		if c.Act == ActExport { // an older program would authorize it without an open export
			need = max(need, ProtocolExports)
		}
	case *SetPolicy:
		need = max(need, actsSince[c.Act])
	}
	return need
}

// Spare clears those fields of the struct behind v that the oldest member could not read yet. Nodes use it for their own reports.
// A person's request that needs such a field is refused instead.
func (s *State) Spare(v any) {
	protocol := s.Protocol()
	if protocol >= Protocol {
		return
	}
	for field, value := range reflect.ValueOf(v).Elem().Fields() {
		if since, _ := strconv.Atoi(field.Tag.Get("since")); since > protocol {
			value.SetZero()
		}
	}
}

// fieldsSince is the highest Protocol that the fields ask for which are set in v. Fields that came after a type say in a
// tag since when they are there: since:"2".
func fieldsSince(v reflect.Value) (since int) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return fieldsSince(v.Elem())
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !field.IsExported() || value.IsZero() {
				continue
			}
			own, _ := strconv.Atoi(field.Tag.Get("since"))
			since = max(since, own, fieldsSince(value))
		}
	case reflect.Map:
		for _, value := range v.Seq2() {
			since = max(since, fieldsSince(value))
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return 0
		}
		for _, value := range v.Seq2() {
			since = max(since, fieldsSince(value))
		}
	}
	return since
}
