package state

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// SnapshotLimits bounds the bytes of a snapshot, and those of each record in it.
type SnapshotLimits struct{ Total, Record int64 }

// recordWriter writes records until one fails.
type recordWriter struct {
	out    io.Writer
	limits SnapshotLimits
	line   bytes.Buffer
	enc    *json.Encoder // writes to line
	count  int
	size   int64
	err    error
}

func (w *recordWriter) put(r record) {
	if w.err == nil {
		w.err = w.write(r)
		w.count++
	}
}

func (w *recordWriter) write(r record) error {
	if err := w.enc.Encode(r); err != nil {
		return err
	}

	n := int64(w.line.Len())
	w.size += n
	switch {
	case n > w.limits.Record:
		return model.Errorf(model.Internal, "no node could read a snapshot of the cluster's data: its record %q has more than %d MiB", r.name(), model.MaxRecord>>20)
	case w.size > w.limits.Total:
		return model.Errorf(model.Full, "the cluster's data is too large for a snapshot, which can have %d GiB: remove unused slots or nodes", w.limits.Total>>30)
	}

	_, err := w.line.WriteTo(w.out)
	return err
}

// name identifies a record in a message.
func (r record) name() string { return strings.TrimSpace(r.Type + " " + r.Key + " " + r.Node) }

// putAll writes one record per entry of m, in the order of its keys.
func putAll[V any](w *recordWriter, kind string, m map[string]V) {
	for _, k := range cow.SortedKeys(m) {
		w.put(record{Type: kind, Key: k, Value: m[k]})
	}
}

// WriteSnapshot writes the canonical form of s. It fails if that is too large to be read, so that such a snapshot never
// replaces the log or a backup.
func WriteSnapshot(s *State, to io.Writer) error {
	return WriteSnapshotWithin(s, to, SnapshotLimits{Total: model.MaxSnapshot, Record: model.MaxRecord})
}

// WriteSnapshotWithin is WriteSnapshot with other limits.
func WriteSnapshotWithin(s *State, to io.Writer, limits SnapshotLimits) error {
	out := bufio.NewWriter(to)
	w := &recordWriter{out: out, limits: limits}
	w.enc = json.NewEncoder(&w.line)

	w.put(record{Type: "format", Value: s.format()})
	s.encode(w)
	w.put(record{Type: "end", Value: w.count})
	if w.err != nil {
		return w.err
	}
	return out.Flush()
}

// encode writes the records of s. Their order is part of the canonical form.
func (s *State) encode(w *recordWriter) {
	w.put(record{Type: "index", Value: s.Index})
	w.put(record{Type: "cluster", Value: s.Cluster})
	putAll(w, "node", s.Nodes)
	putAll(w, "trust", s.Trust)
	putAll(w, "invite", s.Invites)

	s.encodeSlots(w)
	s.encodeKeys(w)
	s.encodePackages(w)

	s.encodePeople(w)

	putAll(w, "act", s.Acts)
	s.encodeAudit(w)

	putAll(w, "signer", s.Signers)
	w.put(record{Type: "settings", Value: s.Settings})
	w.put(record{Type: "lease", Value: s.Lease})
	for _, f := range s.Forced {
		w.put(record{Type: "forced", Value: f})
	}

	s.encodeCertificates(w)
	s.encodeCRLs(w)
	s.encodeLost(w)
	putAll(w, "export", s.Exports)
	putAll(w, "exported", s.Exported)
	putAll(w, "import-key", s.ImportKeys)
	putAll(w, "wrapped-file", s.WrappedFiles)
	s.encodeBackup(w)
	s.encodeNotices(w)
	putAll(w, "destination", s.Destinations)
	putAll(w, "recipient", s.Recipients)
	putAll(w, "risk", s.Risks)
	s.encodeEscrow(w)
}

// encodePeople writes the accounts, the clients, and the policies with their requests.
func (s *State) encodePeople(w *recordWriter) {
	putAll(w, "account", s.Accounts)
	if s.Provider != (model.Provider{}) {
		w.put(record{Type: "provider", Value: s.Provider})
	}
	putAll(w, "custodian", s.Custodians)
	putAll(w, "app", s.Apps)
	putAll(w, "signing-client", s.Clients)
	putAll(w, "delivered", s.Delivered)
	putAll(w, "policy", s.Policies)
	s.encodeApprovals(w)
}

// encodeCertificates writes the records of kept and of issued certificates.
func (s *State) encodeCertificates(w *recordWriter) {
	for _, r := range s.Certificates {
		w.put(record{Type: "certificate", Value: r})
	}
	for _, c := range s.Issued {
		w.put(record{Type: "issued", Value: c})
	}
}

// encodeSlots writes the slots, and then those that were removed.
func (s *State) encodeSlots(w *recordWriter) {
	for _, label := range cow.SortedKeys(s.Slots) {
		w.putSlot("slot", label, s.Slots[label])
	}
	for _, id := range cow.SortedKeys(s.Removed) {
		w.putSlot("removed", id, s.Removed[id])
	}
}

// putSlot writes a slot, and then its seats and former keys, which are too many for one record.
func (w *recordWriter) putSlot(kind, name string, slot model.Slot) {
	seats := slot.Seats
	keys := slot.Removed.Keys
	slot.Seats = nil
	slot.Removed.Keys = nil
	w.put(record{Type: kind, Key: name, Value: slot})
	putAll(w, "seat", seats)
	putAll(w, kind+"-key", keys)
}

// encodePackages writes each package, followed by its receipts and refusals.
func (s *State) encodePackages(w *recordWriter) {
	for _, id := range cow.SortedKeys(s.Packages) {
		p := s.Packages[id]
		receipts, refusals := p.Receipts, p.Refusals
		p.Receipts, p.Refusals = nil, nil
		w.put(record{Type: "package", Key: id, Value: p})
		putAll(w, "receipt", receipts)
		putAll(w, "refusal", refusals)
	}
}

// encodeApprovals writes the requests. It leaves out a result that the reader words again from its reason.
func (s *State) encodeApprovals(w *recordWriter) {
	for _, id := range cow.SortedKeys(s.Approvals) {
		a := s.Approvals[id]
		if a.Reason != "" {
			a.Result = ""
		}
		w.put(record{Type: "approval", Key: id, Value: a})
	}
}

// encodeAudit writes the log and its checkpoints. It leaves out a detail that the reader words again from its reason.
func (s *State) encodeAudit(w *recordWriter) {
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
}

// encodeBackup writes the snapshot records for s.Backup. The keys of a lost cluster are too many for one record.
func (s *State) encodeBackup(w *recordWriter) {
	if s.Backup.IsZero() {
		return
	}

	b := s.Backup
	var lost map[string]model.LostSlot
	if b.After != nil {
		after := *b.After
		lost = after.Slots
		after.Slots = nil
		b.After = &after
	}

	b.Keys = nil
	b.Tested = nil
	b.Proved = nil
	w.put(record{Type: "backup", Value: b})
	putAll(w, "backed-up", s.Backup.Keys)
	putAll(w, "tested", s.Backup.Tested)
	putAll(w, "proved", s.Backup.Proved)

	for _, label := range cow.SortedKeys(lost) {
		slot := lost[label]
		slot.Keys = nil
		w.put(record{Type: "lost-slot", Key: label, Value: slot})
		putAll(w, "lost-key", lost[label].Keys)
	}
}

func (s *State) encodeNotices(w *recordWriter) {
	if l := s.Notices; l.Version > 0 {
		w.put(record{Type: "notices", Value: model.Notices{Version: l.Version, Recipients: l.Recipients}})
		putAll(w, "notice", l.List)
	}
}

// encodeEscrow writes the escrow, if there is one, followed by its keys.
func (s *State) encodeEscrow(w *recordWriter) {
	if !s.Escrow.IsZero() {
		e := s.Escrow
		e.Keys, e.Replacements = nil, nil
		w.put(record{Type: "escrow", Value: e})
		putAll(w, "escrowed", s.Escrow.Keys)
		putAll(w, "escrow-replacement", s.Escrow.Replacements)
	}
}

func (s *State) encodeCRLs(w *recordWriter) {
	for _, fp := range cow.SortedKeys(s.CRLs) {
		l, der := s.CRLs[fp], s.CRLs[fp].Current.DER
		l.Revocations, l.Current.DER = nil, der[:min(len(der), model.MaxInline)]
		w.put(record{Type: "crl", Key: fp, Value: l})
		for more := range slices.Chunk(der[len(l.Current.DER):], model.MaxInline) {
			w.put(record{Type: "crl-der", Key: fp, Value: more})
		}
		for _, r := range s.CRLs[fp].Revocations {
			w.put(record{Type: "revocation", Key: fp, Value: r})
		}
	}
	for _, p := range s.CRLParts {
		w.put(record{Type: "crl-part", Value: p})
	}
	putAll(w, "watched", s.Watched)
}

// encodeKeys writes which node holds which key.
func (s *State) encodeKeys(w *recordWriter) {
	once := s.format() == SnapshotFormat
	for _, label := range cow.SortedKeys(s.Keys) {
		var by map[string][]*described
		if once {
			by = w.describe(label, s.Keys[label])
		}
		for _, node := range cow.SortedKeys(s.Keys[label]) {
			inventory := s.Keys[label][node]
			keys, gone, released := inventory.List(), inventory.Gone, inventory.Released
			inventory.Gone, inventory.Released = nil, nil
			w.put(record{Type: "inventory", Key: label, Node: node, Value: inventoryRecord{Inventory: inventory}})
			if once {
				w.putHeld(keys, by)
			} else {
				putAll(w, "key", keys.Map())
			}
			putAll(w, "gone", gone)
			putAll(w, "released", released)
		}
	}
}

// encodeLost writes what is remembered of stolen nodes and of keys that are destroyed.
func (s *State) encodeLost(w *recordWriter) {
	for _, key := range cow.SortedKeys(s.Stolen) {
		r := s.Stolen[key]
		keys := r.Keys
		r.Keys = nil
		w.put(record{Type: "stolen", Key: key, Value: r})
		putAll(w, "stolen-key", keys)
	}
	for _, name := range cow.SortedKeys(s.Destroyed) {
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
	putAll(w, "seal", s.Seals)
	putAll(w, "attribute-record", s.AttributeRecords)
}
