package model

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strconv"
	"time"
)

// chainFormat is the first field of all that is hashed here: nothing else has the same bytes.
const chainFormat = "keyferry-audit-1"

// ChainStart is what stands for the hash before the first entry of a cluster's trail.
func ChainStart(cluster string) string { return chainHash("start", cluster) }

// Chained computes the Hash of e after an entry with the hash prev. It does not look at e.Hash, and of a refusal not at the
// sentence, which each version has in its own words.
func (e Entry) Chained(prev string) string {
	var more []string
	if e.Reason+e.Values != "" {
		e.Detail, more = "", []string{e.Reason, e.Values}
	}
	if e.Actor.Token != "" { // the number of fields says which there are
		more = append(more, e.Actor.Token)
	}
	if e.Scope != (Scope{}) {
		slots := e.Slots.Items()
		more = slices.Concat([]string{e.Reason, e.Values, e.Actor.Token, strconv.FormatBool(e.Scoped), e.Related, strconv.Itoa(len(slots))}, slots, e.Keys.Items())
	}
	if e.Actor.ProviderOnly { // no entry is recorded with it, so it must not pass in a changed file
		more = append(more, "provider only")
	}
	return chainHash(append([]string{"entry", prev, strconv.FormatUint(e.Seq, 10), e.Time.UTC().Format(time.RFC3339Nano), e.Node,
		e.Actor.Kind, e.Actor.Name, e.Act, e.Object, e.Result, e.Detail, e.ActID, e.Alert}, more...)...)
}

// chainHash is the SHA-256 of the fields, each preceded by its length as four bytes, big-endian, so that
// no two lists of fields are the same bytes.
func chainHash(fields ...string) string {
	b := make([]byte, 0, 512)
	for _, f := range append([]string{chainFormat}, fields...) {
		b = binary.BigEndian.AppendUint32(b, uint32(len(f)))
		b = append(b, f...)
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// Checkpoint is a node's signature under the trail as it has it: whoever changes an entry up to Seq, or
// leaves one out, contradicts it. It is not an entry itself, or each would call for the next.
type Checkpoint struct {
	Node      string    `json:"node"`
	Seq       uint64    `json:"seq"`
	Hash      string    `json:"hash"` // of the entry Seq
	Time      time.Time `json:"time"`
	Signer    string    `json:"signer"`    // CertificateHash of the identity that signed: in Signers
	Statement string    `json:"statement"` // JWS
}

// Signer is an identity that signed a checkpoint. The node may have another one by now, or another certificate
// for the same key, or be gone.
type Signer struct {
	Node     string `json:"node"`
	Identity []byte `json:"identity"` // certificate (PIC), DER
}
