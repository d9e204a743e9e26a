package p11client

// Gaps say how a node's listing differs from what the replicated state shows for the whole slot. They name objects by ShortRef.
type Gaps struct {
	// Elsewhere has, for each node, the objects that it has reported, and that this listing lacks or has in an outdated form.
	Elsewhere map[string][]string `cbor:"1,keyasint,omitempty"`
	// Outdated has the listed objects that have changed on another node, each with the certificates that replace it, if any.
	Outdated map[string][]string `cbor:"2,keyasint,omitempty"`
}

// IsZero reports whether there are no gaps.
func (g Gaps) IsZero() bool { return len(g.Elsewhere)+len(g.Outdated) == 0 }

// certDigest is model.CertDigestLength, whose package the agent does not import.
const certDigest = 24

// ShortRef returns as much of Ref as the replicated state has. Both halves of a key pair have the same one.
func (o Object) ShortRef() string {
	if o.Class == Certificate {
		return o.Ref[:min(len(o.Ref), certDigest)]
	}
	return o.Ref
}
