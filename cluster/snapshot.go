package cluster

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
)

// The canonical form of a State: one JSON record a line, in a fixed order, maps sorted by key. It is what
// snapshots hold and what Hash hashes. Parent records (slot, inventory, package) come before the
// children that belong to them; the last record counts the others, so that a part is not taken for the
// whole. A program adds record types and fields only together with a new Protocol.
type record struct {
	Type  string `json:"t"`
	Key   string `json:"k,omitempty"` // where the value does not hold its own key
	Node  string `json:"n,omitempty"` // inventory: whose it is
	Value any    `json:"v"`
}

// rawRecord is a record whose value is not decoded yet.
type rawRecord struct {
	Type  string          `json:"t"`
	Key   string          `json:"k"`
	Node  string          `json:"n"`
	Value json.RawMessage `json:"v"`
}

// snapshotFormat is the value of the first record. In the format before it each node has its keys as records "key". It is
// written while a member reads no other: a node that was away for long gets the snapshot of one that is newer.
const (
	snapshotFormat = "keyferry-state-2"
	formatBefore   = "keyferry-state-1"
)

// format is that of the snapshots which all members can read.
func (s *State) format() string {
	if s.Protocol() < protocolDescribed {
		return formatBefore
	}
	return snapshotFormat
}

// recordWriter writes records until one fails.
type recordWriter struct {
	enc   *json.Encoder
	count int
	err   error
}

func (w *recordWriter) put(r record) {
	if w.err == nil {
		w.err = w.enc.Encode(r)
		w.count++
	}
}

// putAll writes one record per entry of m, in the order of its keys.
func putAll[V any](w *recordWriter, kind string, m map[string]V) {
	for _, k := range sorted(m) {
		w.put(record{Type: kind, Key: k, Value: m[k]})
	}
}

// encode writes the canonical form of s.
func (s *State) encode(to io.Writer) error {
	out := bufio.NewWriter(to)
	w := &recordWriter{enc: json.NewEncoder(out)}
	w.put(record{Type: "format", Value: s.format()})
	w.put(record{Type: "index", Value: s.Index})
	w.put(record{Type: "cluster", Value: s.Cluster})
	putAll(w, "node", s.Nodes)
	putAll(w, "trust", s.Trust)
	putAll(w, "invite", s.Invites)
	for _, label := range sorted(s.Slots) {
		w.putSlot("slot", label, s.Slots[label])
	}
	for _, id := range sorted(s.Removed) {
		w.putSlot("removed", id, s.Removed[id])
	}
	s.encodeKeys(w)
	for _, id := range sorted(s.Packages) {
		p := s.Packages[id]
		receipts, refusals := p.Receipts, p.Refusals
		p.Receipts, p.Refusals = nil, nil
		w.put(record{Type: "package", Key: id, Value: p})
		putAll(w, "receipt", receipts)
		putAll(w, "refusal", refusals)
	}
	putAll(w, "account", s.Accounts)
	putAll(w, "custodian", s.Custodians)
	putAll(w, "app", s.Apps)
	putAll(w, "signing-client", s.SigningClients)
	putAll(w, "policy", s.Policies)
	for _, id := range sorted(s.Approvals) {
		a := s.Approvals[id]
		if a.Reason != "" {
			a.Result = ""
		}
		w.put(record{Type: "approval", Key: id, Value: a})
	}
	putAll(w, "act", s.Acts)
	w.put(record{Type: "audit-base", Value: s.AuditBase})
	for _, e := range s.Audit {
		if e.Reason != "" {
			e.Detail = ""
		}
		w.put(record{Type: "audit", Value: e})
	}
	for _, c := range s.Checkpoints {
		w.put(record{Type: "checkpoint", Value: c})
	}
	putAll(w, "signer", s.Signers)
	w.put(record{Type: "settings", Value: s.Settings})
	w.put(record{Type: "lease", Value: s.Lease})
	for _, f := range s.Forced {
		w.put(record{Type: "forced", Value: f})
	}
	for _, r := range s.Certificates {
		w.put(record{Type: "certificate", Value: r})
	}
	for _, c := range s.Issued {
		w.put(record{Type: "issued", Value: c})
	}
	s.encodeCRLs(w)
	s.encodeLost(w)
	s.encodeBackup(w)
	s.encodeNotices(w)
	putAll(w, "destination", s.Destinations)
	putAll(w, "recipient", s.Recipients)
	if !s.Escrow.IsZero() {
		e := s.Escrow
		e.Keys, e.Replacements = nil, nil
		w.put(record{Type: "escrow", Value: e})
		putAll(w, "escrowed", s.Escrow.Keys)
		putAll(w, "escrow-replacement", s.Escrow.Replacements)
	}
	w.put(record{Type: "end", Value: w.count})
	if w.err != nil {
		return w.err
	}
	return out.Flush()
}

func (s *State) encodeCRLs(w *recordWriter) {
	for _, fp := range sorted(s.CRLs) {
		l, der := s.CRLs[fp], s.CRLs[fp].Current.DER
		l.Revocations, l.Current.DER = nil, der[:min(len(der), maxInline)]
		w.put(record{Type: "crl", Key: fp, Value: l})
		for more := range slices.Chunk(der[len(l.Current.DER):], maxInline) {
			w.put(record{Type: "crl-der", Key: fp, Value: more})
		}
		for _, r := range s.CRLs[fp].Revocations {
			w.put(record{Type: "revocation", Key: fp, Value: r})
		}
	}
	for _, p := range s.CRLParts {
		w.put(record{Type: "crl-part", Value: p})
	}
}

// encodeKeys writes which node holds which key.
func (s *State) encodeKeys(w *recordWriter) {
	once := s.format() == snapshotFormat
	for _, label := range sorted(s.Keys) {
		var by map[string][]*described
		if once {
			by = w.describe(label, s.Keys[label])
		}
		for _, node := range sorted(s.Keys[label]) {
			inventory := s.Keys[label][node]
			keys, gone, released := inventory.Keys, inventory.Gone, inventory.Released
			inventory.Keys, inventory.Gone, inventory.Released = nil, nil, nil
			w.put(record{Type: "inventory", Key: label, Node: node, Value: inventory})
			if once {
				w.putHeld(keys, by)
			} else {
				putAll(w, "key", keys)
			}
			putAll(w, "gone", gone)
			putAll(w, "released", released)
		}
	}
}

// encodeLost writes what is remembered of stolen nodes and of keys that are destroyed.
func (s *State) encodeLost(w *recordWriter) {
	for _, key := range sorted(s.Stolen) {
		r := s.Stolen[key]
		keys := r.Keys
		r.Keys = nil
		w.put(record{Type: "stolen", Key: key, Value: r})
		putAll(w, "stolen-key", keys)
	}
	for _, name := range sorted(s.Destroyed) {
		d := s.Destroyed[name]
		nodes := d.Nodes
		d.Nodes = nil
		w.put(record{Type: "destruction", Key: name, Value: d})
		putAll(w, "destroyed", nodes)
	}
	putAll(w, "accepted", s.Accepted)
	putAll(w, "vanished", s.Vanished)
	putAll(w, "uncertified", s.Uncertified)
	putAll(w, "unmet", s.Unmet)
}

// decodeState reads what encode wrote. It takes at most maxSnapshot bytes, and nothing that it does not
// know: a State with something left out would differ from the others'.
func decodeState(from io.Reader) (*State, error) {
	limited := &io.LimitedReader{R: from, N: maxSnapshot}
	lines := bufio.NewScanner(limited)
	lines.Buffer(make([]byte, 0, 64<<10), maxRecord)
	r := reader{state: new(State)}
	for n := 0; lines.Scan(); n++ {
		if r.ended {
			return nil, errorf(Internal, "the snapshot goes on after its end, at record %d", n)
		}
		if err := r.record(n, lines.Bytes()); err != nil {
			return nil, errorf(Internal, "the snapshot is damaged or of a newer version, at record %d: %v", n, err)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, errorf(Internal, "the snapshot cannot be read: %v", err)
	}
	if !r.ended {
		return nil, errorf(Internal, "the snapshot is cut off")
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

	described []Held // the keys of a slot, before who holds them
}

// record reads record number n.
func (r *reader) record(n int, line []byte) error {
	var raw rawRecord
	if err := unmarshal(line, &raw); err != nil {
		return err
	}
	if (n == 0) != (raw.Type == "format") {
		return fmt.Errorf("the format comes first, and once")
	}
	s := r.state
	switch raw.Type {
	case "format":
		return checkFormat(raw.Value)
	case "index":
		return unmarshal(raw.Value, &s.Index)
	case "cluster":
		return unmarshal(raw.Value, &s.Cluster)
	case "node":
		return set(&s.Nodes, raw.Key, raw.Value)
	case "trust":
		return set(&s.Trust, raw.Key, raw.Value)
	case "invite":
		return set(&s.Invites, raw.Key, raw.Value)
	case "account":
		return set(&s.Accounts, raw.Key, raw.Value)
	case "custodian":
		return set(&s.Custodians, raw.Key, raw.Value)
	case "app":
		return set(&s.Apps, raw.Key, raw.Value)
	case "signing-client":
		return set(&s.SigningClients, raw.Key, raw.Value)
	case "policy":
		return set(&s.Policies, raw.Key, raw.Value)
	case "approval":
		err := set(&s.Approvals, raw.Key, raw.Value)
		if a := s.Approvals[raw.Key]; a.Reason != "" {
			a.Result = clipTo(Sentence(a.Reason, a.Values), maxText)
			s.Approvals[raw.Key] = a
		}
		return err
	case "act":
		return set(&s.Acts, raw.Key, raw.Value)
	case "audit":
		return add(&s.Audit, raw.Value, (*Entry).word)
	case "audit-base":
		return unmarshal(raw.Value, &s.AuditBase)
	case "checkpoint":
		return add(&s.Checkpoints, raw.Value, nil)
	case "forced":
		return add(&s.Forced, raw.Value, nil)
	case "certificate":
		return add((*[]CertificateRecord)(&s.Certificates), raw.Value, nil)
	case "issued":
		return add(&s.Issued, raw.Value, nil)
	case "destination":
		return set(&s.Destinations, raw.Key, raw.Value)
	case "recipient":
		return set(&s.Recipients, raw.Key, raw.Value)
	case "crl":
		return set(&s.CRLs, raw.Key, raw.Value)
	case "crl-der":
		return within(s.CRLs, raw.Key, func(l *CRL) error {
			var more []byte
			err := unmarshal(raw.Value, &more)
			l.Current.DER = append(l.Current.DER, more...)
			return err
		})
	case "crl-part":
		return add(&s.CRLParts, raw.Value, nil)
	case "revocation":
		return within(s.CRLs, raw.Key, func(l *CRL) error { return add(&l.Revocations, raw.Value, nil) })
	case "accepted":
		return set(&s.Accepted, raw.Key, raw.Value)
	case "vanished":
		return set(&s.Vanished, raw.Key, raw.Value)
	case "unmet":
		return set(&s.Unmet, raw.Key, raw.Value)
	case "uncertified":
		return set(&s.Uncertified, raw.Key, raw.Value)
	case "tested":
		return set(&s.Backup.Tested, raw.Key, raw.Value)
	case "signer":
		return set(&s.Signers, raw.Key, raw.Value)
	case "settings":
		return unmarshal(raw.Value, &s.Settings)
	case "lease":
		return unmarshal(raw.Value, &s.Lease)
	case "backed-up":
		return set(&s.Backup.Keys, raw.Key, raw.Value)
	case "backup":
		return unmarshal(raw.Value, &s.Backup)
	case "removed", "removed-key", "slot-key":
		return r.readFormer(raw)
	case "lost-slot", "lost-key":
		return r.readLost(raw)
	case "end":
		r.ended = true
		return expect(raw.Value, n)
	}
	return r.family(raw)
}

func checkFormat(value []byte) error {
	if expect(value, formatBefore) != nil && expect(value, snapshotFormat) != nil {
		return errorf(Upgrade, "this program (protocol %d) does not know the format %s: upgrade Keyferry on this node", Protocol, clip(string(value)))
	}
	return nil
}

// add reads a value, completes it where complete is set, and appends it to a list.
func add[V any](list *[]V, value []byte, complete func(*V)) error {
	var v V
	if err := unmarshal(value, &v); err != nil {
		return err
	}
	if complete != nil {
		complete(&v)
	}
	*list = append(*list, v)
	return nil
}

// family reads the records that come as parents and children.
func (r *reader) family(raw rawRecord) error {
	s := r.state
	switch raw.Type {
	case "slot":
		r.slot = raw.Key
		return set(&s.Slots, raw.Key, raw.Value)
	case "seat":
		return within(s.Slots, r.slot, func(slot *Slot) error { return set(&slot.Seats, raw.Key, raw.Value) })
	case "inventory":
		r.held, r.node = raw.Key, raw.Node
		held := s.Keys[raw.Key]
		if err := set(&held, raw.Node, raw.Value); err != nil {
			return err
		}
		s.Keys = with(s.Keys, raw.Key, held)
		return nil
	case "keys":
		r.described = nil
		return expect(raw.Value, nil)
	case "described":
		var h Held
		err := unmarshal(raw.Value, &h)
		r.described = append(r.described, h)
		return err
	case "holds":
		var h heldKeys
		if err := unmarshal(raw.Value, &h); err != nil {
			return err
		}
		return within(s.Keys[r.held], r.node, func(i *Inventory) error { return h.holds(i, r.described) })
	case "key":
		return within(s.Keys[r.held], r.node, func(i *Inventory) error { return set(&i.Keys, raw.Key, raw.Value) })
	case "gone":
		return within(s.Keys[r.held], r.node, func(i *Inventory) error { return set(&i.Gone, raw.Key, raw.Value) })
	case "released":
		return within(s.Keys[r.held], r.node, func(i *Inventory) error { return set(&i.Released, raw.Key, raw.Value) })
	case "package":
		r.pkg = raw.Key
		return set(&s.Packages, raw.Key, raw.Value)
	case "receipt":
		return within(s.Packages, r.pkg, func(p *Package) error { return set(&p.Receipts, raw.Key, raw.Value) })
	case "destruction":
		r.order = raw.Key
		return set(&s.Destroyed, raw.Key, raw.Value)
	case "destroyed":
		return within(s.Destroyed, r.order, func(d *Destruction) error { return set(&d.Nodes, raw.Key, raw.Value) })
	case "refusal":
		return within(s.Packages, r.pkg, func(p *Package) error { return set(&p.Refusals, raw.Key, raw.Value) })
	case "notices":
		return unmarshal(raw.Value, &s.Notices)
	case "notice":
		return set(&s.Notices.List, raw.Key, raw.Value)
	case "escrow":
		return unmarshal(raw.Value, &s.Escrow)
	case "escrowed":
		return set(&s.Escrow.Keys, raw.Key, raw.Value)
	case "escrow-replacement":
		return set(&s.Escrow.Replacements, raw.Key, raw.Value)
	case "stolen":
		r.thief = raw.Key
		return set(&s.Stolen, raw.Key, raw.Value)
	case "stolen-key":
		return within(s.Stolen, r.thief, func(t *Stolen) error { return set(&t.Keys, raw.Key, raw.Value) })
	}
	return fmt.Errorf("a record of the unknown type %q", clip(raw.Type))
}

// set decodes value into a new entry of m.
func set[V any](m *map[string]V, k string, value []byte) error {
	var v V
	if _, exists := (*m)[k]; exists || k == "" {
		return fmt.Errorf("the key %q is empty or comes twice", clip(k))
	}
	if err := unmarshal(value, &v); err != nil {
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
		err = fmt.Errorf("%s where %s was expected", clip(string(value)), b)
	}
	return err
}
