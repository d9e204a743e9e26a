// Package audit checks, signs, archives and exports the audit log, and sends it to syslog. An exported file can be verified without a
// cluster; cluster/fsm/AUDIT.md has its format.
package audit

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/syncpkg"
)

// An export consists of JSON lines: a header; the entries, each followed by its signatures; and an end line that the exporter signs.

const (
	format        = "keyferry-audit-1"
	formatReasons = "keyferry-audit-2" // with refusals as codes, which older programs cannot read
	formatTokens  = "keyferry-audit-3" // with API tokens in actors, likewise
	formatScopes  = "keyferry-audit-4" // with the slots and keys of entries, likewise
)

// ParseMoment parses a date or an RFC 3339 time for a filter of the audit log. It returns the zero time if s is
// empty. With end, a date means the last instant of that day.
func ParseMoment(s string, end bool) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}

	if day, err := time.Parse(time.DateOnly, s); err == nil {
		if end {
			day = day.AddDate(0, 0, 1).Add(-1)
		}
		return day, nil
	}

	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		return t, fmt.Errorf("%q is neither a day like 2026-03-01 nor a time like 2026-03-01T12:00:00Z", s)
	}
	return t, nil
}

// A line of the file: exactly one of its fields is set.
type line struct {
	Header    *header      `json:"header,omitempty"`
	Entry     *model.Entry `json:"entry,omitempty"`
	Signature string       `json:"signature,omitempty"` // JWS
	End       string       `json:"end,omitempty"`       // JWS
}

type header struct {
	Format  string   `json:"format"`
	Cluster string   `json:"cluster"` // id
	Name    string   `json:"name"`
	Owner   []byte   `json:"owner"`            // owner certificate, DER
	Others  [][]byte `json:"others,omitempty"` // former owners that certified some of the signers
	Signers []Signer `json:"signers"`          // whose signatures may follow
	First   uint64   `json:"first"`            // number of the first entry; 0: there is none
	Before  string   `json:"before"`           // hash before the first entry
}

// Signer is an identity that signs trails.
type Signer struct {
	Node     string `json:"node"`
	Identity []byte `json:"identity"` // certificate, DER
}

// encodeLine returns the canonical form of a line, with its newline.
func encodeLine(l line) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(l)
	return b.Bytes(), err
}

// lineWriter writes lines and hashes what it wrote.
type lineWriter struct {
	to  io.Writer
	sum hash.Hash
}

func (w *lineWriter) write(l line) error {
	b, err := encodeLine(l)
	if err != nil {
		return err
	}
	w.sum.Write(b)
	_, err = w.to.Write(b)
	return err
}

// Between returns the entries from the first that is not before since to the last that is not after until.
// The result has no gaps, even if the clocks of the leaders disagreed. It extends to the last record of a use up to until, which reaches
// the log later if its node had no majority.
func Between(audit []model.Entry, since, until time.Time) []model.Entry {
	from := slices.IndexFunc(audit, func(e model.Entry) bool { return !e.Time.Before(since) })
	if from < 0 {
		return nil
	}
	to := len(audit)
	for !until.IsZero() && to > from && earliestTime(audit[to-1]).After(until) {
		to--
	}
	return audit[from:to]
}

// earliestTime returns the time of an entry, or that of the use which it records if that is earlier.
func earliestTime(e model.Entry) time.Time {
	if used := model.UseTime(e); used.Before(e.Time) {
		return used
	}
	return e.Time
}

// Write exports entries, a range of the audit log of s, and signs them as node. pic is that node's identity
// certificate, issued by the owner of s.
func Write(ctx context.Context, to io.Writer, s *state.State, entries []model.Entry, node string, pic []byte, signer crypto.Signer) error {
	h := newHeader(s, formatOf(entries), signersOf(s, Signer{node, pic}))
	return writeParts(ctx, to, h, partOf(s, entries).alone, node, signer)
}

// A part is a range of the audit log.
type part struct {
	before     string // the hash before its first entry
	entries    []model.Entry
	signatures map[uint64][]string // by entry
}

// partOf returns a range of the audit log of s with its signatures.
func partOf(s *state.State, entries []model.Entry) part {
	p := part{before: s.AuditBase, entries: entries, signatures: map[uint64][]string{}}
	if len(entries) > 0 {
		if before, ok := s.EntryAt(entries[0].Seq - 1); ok {
			p.before = before.Hash
		}
	}
	for _, c := range s.Checkpoints {
		if e, ok := s.EntryAt(c.Seq); ok && e.Hash == c.Hash {
			p.signatures[c.Seq] = append(p.signatures[c.Seq], c.Statement)
		}
	}
	return p
}

// alone is the sequence that has only p.
func (p part) alone(yield func(part, error) bool) { yield(p, nil) }

// between is Between for a part.
func (p part) between(since, until time.Time) part {
	kept := Between(p.entries, since, until)
	if len(kept) > 0 && kept[0].Seq > p.entries[0].Seq {
		p.before = p.entries[kept[0].Seq-p.entries[0].Seq-1].Hash
	}
	p.entries = kept
	return p
}

// formatOf returns the oldest format that can hold the entries.
func formatOf(entries []model.Entry) string {
	switch {
	case slices.ContainsFunc(entries, func(e model.Entry) bool { return e.Scoped }):
		return formatScopes
	case slices.ContainsFunc(entries, func(e model.Entry) bool { return e.Actor.Token != "" }):
		return formatTokens
	case slices.ContainsFunc(entries, func(e model.Entry) bool { return e.Reason != "" }):
		return formatReasons
	}
	return format
}

// newHeader returns the header of a file without entries.
func newHeader(s *state.State, format string, signers []Signer) header {
	return header{Format: format, Cluster: s.Cluster.ID, Name: s.Cluster.Name, Owner: s.Cluster.Owner, Others: s.Cluster.Former,
		Signers: signers, Before: s.AuditBase}
}

// writeParts writes parts that follow each other as one file, and signs it as node. It holds one part in memory at a time.
func writeParts(ctx context.Context, to io.Writer, h header, parts iter.Seq2[part, error], node string, signer crypto.Signer) error {
	w := &lineWriter{to: to, sum: sha256.New()}
	end := syncpkg.AuditEnd{Cluster: h.Cluster, Node: node, Hash: h.Before}
	for p, err := range parts {
		if err != nil {
			return err
		}

		for i, e := range p.entries {
			var lines []line
			if end.First == 0 {
				h.First = e.Seq
				h.Before = p.before
				end.First = e.Seq
				lines = append(lines, line{Header: &h})
			}

			lines = append(lines, line{Entry: &p.entries[i]})
			for _, jws := range p.signatures[e.Seq] {
				end.Checkpoints++
				lines = append(lines, line{Signature: jws})
			}

			for _, l := range lines {
				if err := errors.Join(ctx.Err(), w.write(l)); err != nil {
					return err
				}
			}
			end.Last = e.Seq
			end.Hash = e.Hash
		}
	}

	if end.First == 0 {
		if err := w.write(line{Header: &h}); err != nil {
			return err
		}
	}

	end.Time = time.Now()
	end.SHA256 = hex.EncodeToString(w.sum.Sum(nil))
	jws, err := syncpkg.SignAuditEnd(end, signer)
	if err != nil {
		return err
	}
	return w.write(line{End: jws})
}

// signersOf lists the identities behind the signatures of s, and last the exporter. It adds the current certificates of
// members, so that the current owner vouches for what a key signed under a former owner.
func signersOf(s *state.State, exporter Signer) []Signer {
	var list []Signer
	for _, signer := range s.Signers {
		if !bytes.Equal(signer.Identity, exporter.Identity) {
			list = append(list, Signer{signer.Node, signer.Identity})
		}
	}

	signed := func(name string) bool {
		return slices.ContainsFunc(list, func(a Signer) bool { return a.Node == name })
	}

	for name, n := range s.Nodes {
		if _, listed := s.Signers[model.CertificateHash(n.Identity)]; !listed && signed(name) && !bytes.Equal(n.Identity, exporter.Identity) {
			list = append(list, Signer{name, n.Identity})
		}
	}

	slices.SortFunc(list, func(a, b Signer) int {
		return cmp.Or(strings.Compare(a.Node, b.Node), bytes.Compare(a.Identity, b.Identity))
	})
	return append(list, exporter)
}
