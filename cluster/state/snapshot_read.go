package state

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// ReadSnapshot reads what WriteSnapshot wrote. It takes at most MaxSnapshot bytes, and nothing that it does not
// know: a State with something left out would differ from the others'.
func ReadSnapshot(from io.Reader) (*State, error) { return ReadSnapshotWithin(from, model.MaxSnapshot) }

// ReadSnapshotWithin is ReadSnapshot with another limit.
func ReadSnapshotWithin(from io.Reader, limit int64) (*State, error) {
	limited := &io.LimitedReader{R: from, N: limit + 1}
	s, err := readRecords(limited)
	if limited.N == 0 { // the limit has cut a record off, which looks like damage
		return nil, model.Errorf(model.Full, "the snapshot is too large: it has more than %d GiB. Remove unused slots or nodes on a node that still runs, "+
			"and let this node join again; or restore an earlier backup", limit>>30)
	}
	return s, err
}

func readRecords(from io.Reader) (*State, error) {
	lines := bufio.NewScanner(from)
	lines.Buffer(make([]byte, 0, 64<<10), model.MaxRecord)
	r := reader{state: new(State)}
	for n := 0; lines.Scan(); n++ {
		if r.ended {
			return nil, model.Errorf(model.Internal, "the snapshot goes on after its end, at record %d", n)
		}
		if err := r.record(n, lines.Bytes()); err != nil {
			return nil, model.Errorf(model.Internal, "the snapshot is damaged or of a newer version, at record %d: %v", n, err)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return nil, model.Errorf(model.Internal, "the snapshot cannot be read: one of its records has more than %d MiB", model.MaxRecord>>20)
	}
	if err := lines.Err(); err != nil {
		return nil, model.Errorf(model.Internal, "the snapshot cannot be read: %v", err)
	}
	if !r.ended {
		return nil, model.Errorf(model.Internal, "the snapshot is cut off")
	}
	return r.state, nil
}

// reader builds a State from records. It owns the State, so it may change maps in place.
type reader struct {
	state *State
	slot  string // parents of the children to come
	held  string
	node  string
	pkg   string
	thief string
	order string
	ended bool

	described []model.Held          // the keys of a slot, before who holds them
	keys      map[string]model.Held // of the inventory that is being read
}

// record reads record number n.
func (r *reader) record(n int, line []byte) error {
	var raw rawRecord
	if err := model.UnmarshalStrict(line, &raw); err != nil {
		return err
	}
	if (n == 0) != (raw.Type == "format") {
		return fmt.Errorf("the format comes first, and once")
	}
	if raw.Type == "end" {
		r.endInventory()
		r.ended = true
		return expect(raw.Value, n)
	}

	for _, read := range recordReaders {
		if err := read(r, raw); !errors.Is(err, errOtherTopic) {
			return err
		}
	}
	return fmt.Errorf("a record of the unknown type %q", model.Clip(raw.Type))
}

// recordReaders each read the records of one topic, and return errOtherTopic for all others.
var recordReaders = []func(*reader, rawRecord) error{
	(*reader).readCluster,
	(*reader).readPeople,
	(*reader).readAudit,
	(*reader).readSlots,
	(*reader).readKeys,
	(*reader).readCertificates,
	(*reader).readBackups,
}

var errOtherTopic = errors.New("a record of another topic")

// readCluster reads the head of a snapshot, and the records about nodes and settings.
func (r *reader) readCluster(raw rawRecord) error {
	s := r.state
	switch raw.Type {
	case "format":
		return checkFormat(raw.Value)
	case "index":
		return model.UnmarshalStrict(raw.Value, &s.Index)
	case "cluster":
		return model.UnmarshalStrict(raw.Value, &s.Cluster)
	case "node":
		return set(&s.Nodes, raw.Key, raw.Value)
	case "trust":
		return set(&s.Trust, raw.Key, raw.Value)
	case "invite":
		return set(&s.Invites, raw.Key, raw.Value)
	case "forced":
		return add(&s.Forced, raw.Value, nil)
	case "risk":
		return set(&s.Risks, raw.Key, raw.Value)
	case "recipient":
		return set(&s.Recipients, raw.Key, raw.Value)
	case "settings":
		return model.UnmarshalStrict(raw.Value, &s.Settings)
	case "lease":
		return model.UnmarshalStrict(raw.Value, &s.Lease)
	case "notices":
		return model.UnmarshalStrict(raw.Value, &s.Notices)
	case "notice":
		return set(&s.Notices.List, raw.Key, raw.Value)
	case "stolen":
		r.thief = raw.Key
		return set(&s.Stolen, raw.Key, raw.Value)
	case "stolen-key":
		return within(s.Stolen, r.thief, func(t *model.Stolen) error { return set(&t.Keys, raw.Key, raw.Value) })
	}
	return errOtherTopic
}

// readPeople reads the records about accounts, clients and approvals.
func (r *reader) readPeople(raw rawRecord) error {
	s := r.state
	switch raw.Type {
	case "account":
		return set(&s.Accounts, raw.Key, raw.Value)
	case "provider":
		return model.UnmarshalStrict(raw.Value, &s.Provider)
	case "custodian":
		return set(&s.Custodians, raw.Key, raw.Value)
	case "app":
		return set(&s.Apps, raw.Key, raw.Value)
	case "signing-client":
		return set(&s.Clients, raw.Key, raw.Value)
	case "delivered":
		return set(&s.Delivered, raw.Key, raw.Value)
	case "policy":
		return set(&s.Policies, raw.Key, raw.Value)
	case "approval":
		err := set(&s.Approvals, raw.Key, raw.Value)
		if a := s.Approvals[raw.Key]; a.Reason != "" {
			a.Result = model.ClipTo(model.Sentence(a.Reason, a.Values), model.MaxText)
			s.Approvals[raw.Key] = a
		}
		return err
	}
	return errOtherTopic
}

// readAudit reads the running acts and the audit log.
func (r *reader) readAudit(raw rawRecord) error {
	s := r.state
	switch raw.Type {
	case "act":
		return set(&s.Acts, raw.Key, raw.Value)
	case "audit":
		return add(&s.Audit, raw.Value, (*model.Entry).Word)
	case "audit-base":
		return model.UnmarshalStrict(raw.Value, &s.AuditBase)
	case "checkpoint":
		return add(&s.Checkpoints, raw.Value, nil)
	case "signer":
		return set(&s.Signers, raw.Key, raw.Value)
	}
	return errOtherTopic
}

// readSlots reads the slots, and what each node holds in them.
func (r *reader) readSlots(raw rawRecord) error {
	s := r.state
	switch raw.Type {
	case "removed", "removed-key", "slot-key":
		return r.readFormer(raw)
	case "slot":
		r.slot = raw.Key
		return set(&s.Slots, raw.Key, raw.Value)
	case "seat":
		return within(s.Slots, r.slot, func(slot *model.Slot) error { return set(&slot.Seats, raw.Key, raw.Value) })
	case "inventory":
		return r.beginInventory(raw)
	case "keys":
		r.described = nil
		return expect(raw.Value, nil)
	case "described":
		var h model.Held
		err := model.UnmarshalStrict(raw.Value, &h)
		r.described = append(r.described, h)
		return err
	case "holds":
		var h heldKeys
		if err := model.UnmarshalStrict(raw.Value, &h); err != nil {
			return err
		}
		return within(s.Keys[r.held], r.node, func(*model.Inventory) error { return h.holds(r.keys, r.described) })
	case "key":
		return within(s.Keys[r.held], r.node, func(*model.Inventory) error { return set(&r.keys, raw.Key, raw.Value) })
	case "gone":
		return within(s.Keys[r.held], r.node, func(i *model.Inventory) error { return set(&i.Gone, raw.Key, raw.Value) })
	case "released":
		return within(s.Keys[r.held], r.node, func(i *model.Inventory) error { return set(&i.Released, raw.Key, raw.Value) })
	}
	return errOtherTopic
}

// readFormer reads the records of removed slots and former keys.
func (r *reader) readFormer(raw rawRecord) error {
	add := func(slot *model.Slot) error { return set(&slot.Removed.Keys, raw.Key, raw.Value) }
	switch raw.Type {
	case "slot-key":
		return within(r.state.Slots, r.slot, add)
	case "removed-key":
		return within(r.state.Removed, r.slot, add)
	}
	r.slot = raw.Key
	return set(&r.state.Removed, raw.Key, raw.Value)
}

// readKeys reads the packages, and what is ordered or remembered about keys.
func (r *reader) readKeys(raw rawRecord) error {
	s := r.state
	switch raw.Type {
	case "accepted":
		return set(&s.Accepted, raw.Key, raw.Value)
	case "vanished":
		return set(&s.Vanished, raw.Key, raw.Value)
	case "unmet":
		return set(&s.Unmet, raw.Key, raw.Value)
	case "attribute-record":
		return set(&s.AttributeRecords, raw.Key, raw.Value)
	case "seal":
		return set(&s.Seals, raw.Key, raw.Value)
	case "uncertified":
		return set(&s.Uncertified, raw.Key, raw.Value)
	case "package":
		r.pkg = raw.Key
		return set(&s.Packages, raw.Key, raw.Value)
	case "receipt":
		return within(s.Packages, r.pkg, func(p *model.Package) error { return set(&p.Receipts, raw.Key, raw.Value) })
	case "destruction":
		r.order = raw.Key
		return set(&s.Destroyed, raw.Key, raw.Value)
	case "destroyed":
		return within(s.Destroyed, r.order, func(d *model.Destruction) error { return set(&d.Nodes, raw.Key, raw.Value) })
	case "refusal":
		return within(s.Packages, r.pkg, func(p *model.Package) error { return set(&p.Refusals, raw.Key, raw.Value) })
	case "import-key":
		return set(&s.ImportKeys, raw.Key, raw.Value)
	case "wrapped-file":
		return set(&s.WrappedFiles, raw.Key, raw.Value)
	case "export":
		return set(&s.Exports, raw.Key, raw.Value)
	case "exported":
		return set(&s.Exported, raw.Key, raw.Value)
	}
	return errOtherTopic
}

// readCertificates reads the records of certificates, and the revocation lists.
func (r *reader) readCertificates(raw rawRecord) error {
	s := r.state
	switch raw.Type {
	case "certificate":
		return add((*[]model.CertificateRecord)(&s.Certificates), raw.Value, nil)
	case "issued":
		return add(&s.Issued, raw.Value, nil)
	case "crl":
		return set(&s.CRLs, raw.Key, raw.Value)
	case "crl-der":
		return within(s.CRLs, raw.Key, func(l *model.CRL) error {
			var more []byte
			err := model.UnmarshalStrict(raw.Value, &more)
			l.Current.DER = append(l.Current.DER, more...)
			return err
		})
	case "watched":
		return set(&s.Watched, raw.Key, raw.Value)
	case "crl-part":
		return add(&s.CRLParts, raw.Value, nil)
	case "revocation":
		return within(s.CRLs, raw.Key, func(l *model.CRL) error { return add(&l.Revocations, raw.Value, nil) })
	}
	return errOtherTopic
}

// readBackups reads the records about backups and escrow.
func (r *reader) readBackups(raw rawRecord) error {
	s := r.state
	switch raw.Type {
	case "destination":
		return set(&s.Destinations, raw.Key, raw.Value)
	case "tested":
		return set(&s.Backup.Tested, raw.Key, raw.Value)
	case "proved":
		return set(&s.Backup.Proved, raw.Key, raw.Value)
	case "backed-up":
		return set(&s.Backup.Keys, raw.Key, raw.Value)
	case "backup":
		return model.UnmarshalStrict(raw.Value, &s.Backup)
	case "lost-slot", "lost-key":
		return r.readLost(raw)
	case "escrow":
		return model.UnmarshalStrict(raw.Value, &s.Escrow)
	case "escrowed":
		return set(&s.Escrow.Keys, raw.Key, raw.Value)
	case "escrow-replacement":
		return set(&s.Escrow.Replacements, raw.Key, raw.Value)
	}
	return errOtherTopic
}

// readLost reads the records that encodeBackup writes after the first.
func (r *reader) readLost(raw rawRecord) error {
	after := r.state.Backup.After
	if after == nil {
		return model.Errorf(model.Internal, "a lost slot without a restore")
	}
	if raw.Type == "lost-slot" {
		r.slot = raw.Key
		return set(&after.Slots, raw.Key, raw.Value)
	}
	return within(after.Slots, r.slot, func(slot *model.LostSlot) error { return set(&slot.Keys, raw.Key, raw.Value) })
}

// beginInventory reads the record of an inventory, which its keys follow.
func (r *reader) beginInventory(raw rawRecord) error {
	r.endInventory()

	if _, exists := r.state.Keys[raw.Key][raw.Node]; exists || raw.Node == "" {
		return fmt.Errorf("the node %q is empty or comes twice", model.Clip(raw.Node))
	}
	var read inventoryRecord
	if err := model.UnmarshalStrict(raw.Value, &read); err != nil {
		return err
	}

	r.held = raw.Key
	r.node = raw.Node
	r.keys = map[string]model.Held{}
	r.state.Keys = cow.With(r.state.Keys, r.held, cow.With(r.state.Keys[r.held], r.node, read.Inventory))
	return nil
}

// endInventory gives the last inventory the keys that were read for it.
func (r *reader) endInventory() {
	slot := r.state.Keys[r.held]
	if inv, begun := slot[r.node]; begun {
		inv.ChangeKeys(nil, slices.Collect(maps.Values(r.keys)), slot)
		slot[r.node] = inv
	}
}

func checkFormat(value []byte) error {
	if expect(value, formatBefore) != nil && expect(value, SnapshotFormat) != nil {
		return model.Errorf(model.Upgrade, "this program (protocol %d) does not know the format %s: upgrade Keyferry on this node", model.Protocol,
			model.Clip(string(value)))
	}
	return nil
}

// add reads a value, completes it where complete is set, and appends it to a list.
func add[V any](list *[]V, value []byte, complete func(*V)) error {
	var v V
	if err := model.UnmarshalStrict(value, &v); err != nil {
		return err
	}
	if complete != nil {
		complete(&v)
	}
	*list = append(*list, v)
	return nil
}

// set decodes value into a new entry of m.
func set[V any](m *map[string]V, k string, value []byte) error {
	var v V
	if _, exists := (*m)[k]; exists || k == "" {
		return fmt.Errorf("the key %q is empty or comes twice", model.Clip(k))
	}
	if err := model.UnmarshalStrict(value, &v); err != nil {
		return err
	}
	if *m == nil {
		*m = make(map[string]V)
	}
	(*m)[k] = v
	return nil
}

// within changes the entry k of m.
func within[V any](m map[string]V, k string, change func(*V) error) error {
	v, ok := m[k]
	if !ok {
		return fmt.Errorf("a child without its parent")
	}
	err := change(&v)
	m[k] = v
	return err
}

// expect wants value to encode want.
func expect(value []byte, want any) error {
	b, err := json.Marshal(want)
	if err == nil && !bytes.Equal(b, value) {
		err = fmt.Errorf("%s where %s was expected", model.Clip(string(value)), b)
	}
	return err
}
