package audit

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Verdict is the result of verifying an exported audit log.
type Verdict struct {
	Cluster  string       `json:"cluster"` // id
	Name     string       `json:"name"`
	Owner    string       `json:"owner"`    // SHA-256 of the owner certificate that the signatures lead to, hexadecimal
	Anchored bool         `json:"anchored"` // it is the one that the auditor gave
	First    uint64       `json:"first"`
	Last     uint64       `json:"last"`
	Entries  int          `json:"entries"`
	Since    time.Time    `json:"since,omitzero"` // the time of the first entry
	Until    time.Time    `json:"until,omitzero"` // the time of the last entry
	Alerts   int          `json:"alerts"`
	Signed   []Signatures `json:"signed"`   // one for each node
	Said     []Signatures `json:"said"`     // likewise, but only the exporter says that the keys are of these nodes
	Exporter string       `json:"exporter"` // node that signed the end
	Exported time.Time    `json:"exported,omitzero"`
	Findings []string     `json:"findings"` // what is wrong, and where; empty: nothing
	More     int          `json:"more"`     // findings beyond those listed
	Notes    []string     `json:"notes"`    // remarks that are not errors
}

// Signatures summarizes the valid signatures of one node.
type Signatures struct {
	Node  string    `json:"node"`
	Count int       `json:"count"`
	Last  uint64    `json:"last"` // the entry that the newest one signs
	Time  time.Time `json:"time"` // of the newest, as the node says
}

// Intact reports whether there are no findings. It does not prove the origin of the log; see Anchored.
func (v *Verdict) Intact() bool { return len(v.Findings) == 0 }

const (
	maxLine     = 1 << 20 // bytes; a header with the identities of 200 nodes has 300 kB, an entry 4
	maxFindings = 50      // further findings are only counted
	maxSigners  = 1000    // identities in a header
	maxOwners   = 100     // owners in a header
)

// Verify reads an exported audit log and reports what is wrong with it, and where. owner must come from a trusted source;
// if it is nil, the signatures are checked against the certificate in the file, which proves nothing about its origin.
// Signatures under former owners count only if before has their certificates: the file comes from one node, which could
// have invented such an owner. Verify returns an error only if reading fails.
func Verify(r io.Reader, owner *x509.Certificate, before ...*x509.Certificate) (*Verdict, error) {
	v := &verifier{lines: bufio.NewReaderSize(r, 64<<10), sum: sha256.New(), given: owner, formerOwners: before,
		Verdict: Verdict{Findings: []string{}, Notes: []string{}, Signed: []Signatures{}, Said: []Signatures{}}}
	v.chain.report = v.report
	for {
		text, err := v.readLine()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		if !v.processLine(text) {
			break
		}
	}
	v.finish()
	return &v.Verdict, nil
}

// verifier holds the state of Verify.
type verifier struct {
	Verdict
	lines          *bufio.Reader
	line           int
	sum            hash.Hash // of all lines up to the end line
	given          *x509.Certificate
	formerOwners   []*x509.Certificate // former owners that the auditor gave
	signers        signers             // all that the file names
	proved         signers             // those certified by an owner that the auditor knows
	currentSigners signers             // those certified by the current owner
	unknown        []*x509.Certificate // the owners that certified the rest
	header         *header
	chain          chainCheck
	signed         signatureCounts
	claimed        signatureCounts
	count          int    // of signature lines
	lastSigned     uint64 // newest entry with a signature that fits
	end            string // JWS of the end line
	endLine        int
	endSum         string // of the lines before it
	cut            bool   // the last line has no newline

	reworded uint64 // the first refusal that this program words differently
}

func (v *verifier) report(format string, args ...any) {
	if len(v.Findings) == maxFindings {
		v.More++
		return
	}
	v.Findings = append(v.Findings, fmt.Sprintf(format, args...))
}

// readLine returns the next line with its newline. A line that is too long is read and hashed, but returned as nil.
func (v *verifier) readLine() ([]byte, error) {
	v.line++
	if v.end == "" {
		v.endSum = hex.EncodeToString(v.sum.Sum(nil))
	}
	var text []byte
	long := false
	for {
		part, err := v.lines.ReadSlice('\n')
		v.sum.Write(part)
		if long = long || len(text)+len(part) > maxLine; !long {
			text = append(text, part...)
		}
		switch {
		case err == nil && long:
			return nil, nil
		case err == nil:
			return text, nil
		case err == io.EOF && (len(text) > 0 || long):
			v.cut = true
			return text, nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
}

// processLine processes one line, and reports whether verification can continue.
func (v *verifier) processLine(text []byte) bool {
	l, err := decodeLine(text)
	switch {
	case v.line == 1:
		if bytes.ContainsRune(text, 0) { // as in UTF-16 without its mark
			err = files.ErrNotText
		}
		if err == nil && l.Header == nil {
			err = errors.New("its first line is no header")
		}
		if err == nil {
			err = v.begin(l.Header)
		}
		if err != nil {
			v.report("line 1: this is not an exported audit log, or its header was changed: %v", err)
			return false
		}
	case v.end != "":
		v.report("line %d: something follows after the end line", v.line)
		return false
	case err != nil:
		v.chain.damaged(v.line, err)
	case l.Entry != nil:
		if v.Entries == 0 {
			v.Since = l.Entry.Time
		}
		v.Until = l.Entry.Time
		v.Entries++
		if l.Entry.Alert != "" {
			v.Alerts++
		}
		if e := l.Entry; e.Reason != "" && e.Detail != model.Sentence(e.Reason, e.Values) && v.reworded == 0 {
			v.reworded = e.Seq
		}
		v.chain.entry(v.line, *l.Entry)
	case l.Signature != "":
		v.checkpoint(l.Signature)
	case l.End != "":
		v.end, v.endLine = l.End, v.line
	default:
		v.report("line %d: a second header", v.line)
	}
	return true
}

// decodeLine parses a line, which must be exactly as encodeLine writes it, so that each log has one encoding and
// nothing can hide in input that a JSON parser skips.
func decodeLine(text []byte) (l line, err error) {
	if text == nil {
		return l, fmt.Errorf("it is longer than %d bytes", maxLine)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&l); err != nil {
		return l, fmt.Errorf("%.200v", err)
	}
	again, err := encodeLine(l)
	if err != nil {
		return l, err
	}
	if !bytes.Equal(again, append(bytes.TrimSuffix(text, []byte("\n")), '\n')) {
		return l, errors.New("it is not in the one form that an export writes")
	}
	fields := 0
	for _, set := range []bool{l.Header != nil, l.Entry != nil, l.Signature != "", l.End != ""} {
		if set {
			fields++
		}
	}
	if fields != 1 {
		return l, errors.New("it is none of the kinds of line, or more than one")
	}
	return l, nil
}

// begin reads the header. The owner certificate in it is only compared with the one that was given.
func (v *verifier) begin(h *header) error {
	if h.Format != format && h.Format != formatReasons && h.Format != formatTokens && h.Format != formatScopes {
		return fmt.Errorf("its format is %.40q; this program reads %q to %q", h.Format, format, formatScopes)
	}
	if len(h.Signers) > maxSigners {
		return fmt.Errorf("it names %d identities; at most %d are read", len(h.Signers), maxSigners)
	}
	if len(h.Others) > maxOwners {
		return fmt.Errorf("it names %d owners; at most %d are read", len(h.Others), maxOwners)
	}
	owner, err := x509.ParseCertificate(h.Owner)
	if err != nil {
		return fmt.Errorf("its owner certificate cannot be read: %w", err)
	}
	var others []*x509.Certificate
	for _, der := range h.Others {
		other, err := x509.ParseCertificate(der)
		if err != nil {
			return fmt.Errorf("one of its owner certificates cannot be read: %w", err)
		}
		others = append(others, other)
	}
	v.header, v.Cluster, v.Name, v.signed, v.claimed = h, h.Cluster, h.Name, signatureCounts{}, signatureCounts{}
	if v.given != nil {
		v.Anchored = true
		switch {
		case v.given.Equal(owner):
		case slices.ContainsFunc(v.formerOwners, owner.Equal):
			v.report("the file is from the time of an owner before (SHA-256 %s): to verify it, give that one first", model.CertificateHash(owner.Raw))
		default:
			v.report("the file names another owner certificate (SHA-256 %s) than the one given: it is of another cluster, or was made up",
				model.CertificateHash(owner.Raw))
		}
		owner = v.given
	}
	v.Owner = model.CertificateHash(owner.Raw)
	v.readSigners(owner, others)
	v.chain.start(h.First, h.Before)
	if h.First == 1 && h.Before != model.ChainStart(h.Cluster) {
		v.report("line 1: the chain does not begin as that of cluster %s must", h.Cluster)
	}
	return nil
}

// checkpoint verifies a signature of the preceding entry.
func (v *verifier) checkpoint(jws string) {
	v.count++
	under := v.chain.latest()
	key := ""
	c, err := syncpkg.VerifyAuditCheckpoint(jws, v.signers.trustRecording(v.header.Cluster, &key))
	if err == nil && !v.hadCertificate(key, c.Time) {
		err = fmt.Errorf("%s had no valid identity certificate at %s", c.Node, c.Time.Format(time.RFC3339))
	}
	switch {
	case err != nil:
		v.report("line %d: the signature under entry %d does not hold: %v", v.line, under.Seq, err)
		return
	case v.chain.unread != nil: // the signed entry is unreadable, which is reported
		return
	case c.Seq != under.Seq:
		v.report("line %d: %s's signature under entry %d stands after entry %d", v.line, c.Node, c.Seq, under.Seq)
		return
	case c.Hash != under.Hash:
		v.report("line %d: %s's signature at %d does not fit: an entry from %d to %d was changed after it was signed", v.line, c.Node, c.Seq, v.lastSigned+1, c.Seq)
		return
	}
	if _, proved := v.proved[key]; !proved {
		v.claimed.add(c)
		return
	}
	v.lastSigned = max(v.lastSigned, c.Seq)
	v.signed.add(c)
}

// finish runs the checks that need the whole file.
func (v *verifier) finish() {
	if v.header == nil {
		if v.Intact() {
			v.report("the file is empty")
		}
		return
	}
	v.chain.finish()
	v.First, v.Last = v.header.First, v.chain.latest().Seq
	v.Signed, v.Said = v.signed.list(), v.claimed.list()
	if v.end == "" || v.cut {
		v.report("the end is cut off after entry %d: there is no end line", v.Last)
	} else {
		v.checkEnd()
	}
	v.addNotes()
}

// checkEnd compares the end line with what was before it.
func (v *verifier) checkEnd() {
	key := ""
	e, err := syncpkg.VerifyAuditEnd(v.end, v.currentSigners.trustRecording(v.header.Cluster, &key))
	if err == nil && !v.currentSigners[key].certifiedAt(e.Time) {
		err = fmt.Errorf("%s had no valid identity certificate at %s", e.Node, e.Time.Format(time.RFC3339))
	}
	if err != nil {
		v.report("line %d: the end line does not hold: %v", v.endLine, err)
		return
	}
	v.Exporter, v.Exported = e.Node, e.Time
	whole := v.Intact()
	if last := v.chain.latest(); e.Last == last.Seq && e.Hash != last.Hash {
		v.report("entry %d is not the one that %s exported: the chain was computed again", last.Seq, e.Node)
	}
	if e.First != v.header.First {
		v.report("the file begins with entry %d by its header, and with entry %d by its end line", v.header.First, e.First)
	}
	if e.Last > v.Last {
		v.report("%s missing at the end, before line %d", EntriesAre(v.Last+1, e.Last), v.endLine)
	} else if e.Last != v.Last {
		v.report("the file has entries up to %d, and ends with entry %d by its end line", v.Last, e.Last)
	}
	if n := e.Checkpoints - v.count; n > 0 {
		v.report("%s of nodes under the trail, which %s had exported, are missing", signatures(n), e.Node)
	} else if n < 0 {
		v.report("%s of nodes were put into the file after %s exported it", signatures(-n), e.Node)
	}
	if whole && v.Intact() && e.SHA256 != v.endSum {
		v.report("something in the file was changed after %s exported it: the entries fit one another, "+
			"so it is in the header, in a signature or in the words of a refusal", e.Node)
	}
}

// addNotes adds the notes to the verdict.
func (v *verifier) addNotes() {
	note := func(format string, args ...any) { v.Notes = append(v.Notes, fmt.Sprintf(format, args...)) }
	if v.First > 1 {
		note("the file begins with entry %d; the entries before it are not in it", v.First)
	}
	if v.Entries > 0 && v.lastSigned < v.Last {
		note("the entries after %d are vouched for by the end line of %s alone", v.lastSigned, cmp.Or(v.Exporter, "nobody"))
	}
	if v.reworded > 0 {
		note("this program words a refusal differently, for the first time in entry %d. "+
			"The file is from another version, or the words were changed. "+
			"The nodes sign the reason and its values, not the words", v.reworded)
	}
	for _, name := range v.signers.nodes() {
		if v.signed[name] == nil && v.claimed[name] == nil {
			note("no signature of %s is in the file", name)
		}
	}
	if len(v.Said) > 0 {
		for _, other := range v.unknown {
			note("only the node that exported says that the cluster had another owner before (SHA-256 %s), "+
				"so signatures that rest on that owner are not counted: give its certificate as well, "+
				"if you have it from somebody you trust", model.CertificateHash(other.Raw))
		}
	}
	if len(v.Signed) == 1 && len(v.signers.nodes()) > 1 {
		note("all signatures are of %s: anyone who controls it could have made this trail up; compare with an export of another node", v.Signed[0].Node)
	}
}

func signatures(n int) string {
	if n == 1 {
		return "1 signature"
	}
	return fmt.Sprintf("%d signatures", n)
}
