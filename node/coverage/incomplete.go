package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
)

// A key is present on a node only with all its objects, under their current names. What was deleted there is listed, and
// counts only if it leaves the key without a certificate, which programs such as Java need to find it.

// Incomplete reports whether some node has the key without its current names or objects.
func (k KeyCoverage) Incomplete() bool { return k.has(incompleteSet) }

// DeletedWords says which objects of the key were deleted on a node.
func (k KeyCoverage) DeletedWords(node string) string {
	was := " was"
	if len(k.Deleted[node]) > 1 {
		was = " were"
	}
	return fmt.Sprintf("%s deleted on %s; other nodes keep theirs, and it is not copied back. "+
		"If applications there need it, store it there again", ListOf(k.Deleted[node])+was, node)
}

// faults are the differences of one copy that keep it from being present.
type faults struct {
	words   []string
	names   bool   // its label or ID is not the current one
	follows bool   // a package can correct some of them
	remedy  string // for the others
}

// compareCopies finds the faults of each copy by node, lists the deletions, and gives the key its current names.
func (c *comparison) compareCopies(k *KeyCoverage) map[string]faults {
	if !k.unlike {
		return nil
	}

	found := map[string]faults{}
	fp := k.Key.Fingerprint
	crowded := slices.DeleteFunc(slices.Clone(k.Holders), func(node string) bool {
		h := c.held[node].List().Get(fp)
		return (h.Certificates <= reconcile.MaxCertificates && h.Extra == 0) || !c.slot.Takes(node)
	})

	for _, node := range except(k.Holders, k.Unverified) {
		f := c.faults(k, node, crowded)
		if len(f.words) > 0 {
			found[node] = f
		}
	}

	// The key is shown under the names of its best copy: one without faults or deletions, or else one whose names are current.
	rank := func(node string) int {
		if f := found[node]; f.names {
			return 2
		} else if len(f.words) > 0 || len(k.Deleted[node]) > 0 { // its label may be that of a certificate
			return 1
		}
		return 0
	}

	named := c.held[slices.MinFunc(k.Holders, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })].List().Get(fp)
	k.Key.ID = named.ID
	k.Key.Label = named.Label
	return found
}

// faults compares one copy with the others. crowded are the nodes on which the key has more objects than are copied.
func (c *comparison) faults(k *KeyCoverage, node string, crowded []string) (f faults) {
	mine := c.held[node].List().Get(k.Key.Fingerprint)
	// An entry is the versioned list of a copy's names and objects. Nodes report none before protocol 4.
	if mine.Entry.IsZero() {
		return c.faultsInProtocol3(k, node)
	}

	entry, _ := c.reports.Copy(node, mine.Fingerprint)
	for _, d := range c.reports.Differences(node, mine.Fingerprint) {
		// The certificate was not deleted on purpose: it is still on the token, under an ID that no key has.
		if d.Kind == reconcile.Deleted && slices.Contains(mine.Astray.List(), d.Digest) {
			f.words = append(f.words, describeObject(d)+" does not have the ID of the key")
			f.remedy = "Give it that ID there, or save it on another node and import it again with keyferry keys import-certificate"
			continue
		}

		if d.Kind == reconcile.Deleted && d.Part == reconcile.PartIssuer && !entry.Misses(d.Digest) {
			continue
		}

		if d.Kind == reconcile.Deleted {
			if k.Deleted == nil {
				k.Deleted = map[string][]string{}
			}
			k.Deleted[node] = append(k.Deleted[node], describeObject(d))
			if d.Part == reconcile.PartCertificate && !entry.Certified() && k.Deletion == nil { // otherwise the other nodes follow
				f.words = append(f.words, describeObject(d)+" was deleted there")
				f.remedy = "Java and EJBCA do not find the key without it: import it there again, or delete it on the other nodes too"
			}
			continue
		}

		f.words = append(f.words, describeDifference(d, mine))
		f.names = f.names || d.Part == reconcile.PartID || d.Part == reconcile.PartLabel
		f.follows = f.follows || d.Follows()
		if d.Kind == reconcile.Disputed {
			f.remedy = "The copies have had different names from the start, or since a token was restored, so none is changed automatically: " +
				"rename the one that is wrong"
		}
		if d.Kind == reconcile.Disputed && d.Part == reconcile.PartPublic && !f.names && mine.Certificates > 0 {
			f.remedy += ". If only the subject differs, import the key's certificate again on each node"
		}
	}

	if mayBeAside(mine) {
		for _, o := range entry.Objects {
			if o.Held() && strings.HasPrefix(o.Label.Digest, reconcile.Aside) {
				f.words = append(f.words, fmt.Sprintf("the certificate %.8s has lost its label to a later one, and Java may still choose it", o.Digest))
				f.remedy = `Delete the certificate whose label ends with "(earlier)" on one node`
			}
		}
	}

	if c.slot.Takes(node) && !c.reports.Counts(node) && c.reports.Ahead(node, mine.Fingerprint) {
		f.words = append(f.words, "it was changed there")
		f.remedy = "No other node trusts " + node + ", so none follows: undo the change there"
	}

	for _, other := range crowded {
		h := c.held[other].List().Get(mine.Fingerprint)
		if h.Extra > mine.Extra {
			f.words = append(f.words, fmt.Sprintf("%s has it under %d names", other, h.Extra+1))
			f.remedy = "A key is copied under one name: remove the extra objects with the program that created them"
			break
		}
		if h.Certificates > reconcile.MaxCertificates && (h.Certificates > mine.Certificates || h.Certs != mine.Certs) {
			f.words = append(f.words, fmt.Sprintf("its certificates are not the %d that %s has", h.Certificates, other))
			f.remedy = fmt.Sprintf("At most %d certificates of a key are copied: remove those that nobody needs", reconcile.MaxCertificates)
			break
		}
	}

	return f
}

// mayBeAside reports, without decoding its entry, whether a copy may have a certificate that has lost its label to a later one.
func mayBeAside(h model.Held) bool { return strings.Contains(h.Entry.String(), reconcile.Aside) }

func describeObject(d reconcile.Difference) string {
	switch d.Part {
	case reconcile.PartPublic:
		return "the public key object"
	case reconcile.PartIssuer:
		return fmt.Sprintf("the issuer certificate %.8s", d.Digest)
	}
	return fmt.Sprintf("the certificate %.8s", d.Digest)
}

func describeDifference(d reconcile.Difference, mine model.Held) string {
	switch {
	case d.Part == reconcile.PartID:
		return "it has another ID there (" + cmp.Or(mine.ID, "none") + ")"
	case d.Part == reconcile.PartLabel:
		return fmt.Sprintf("it has another label there (%q)", mine.Label)
	case d.Kind == reconcile.Lacking:
		return describeObject(d) + " is missing"
	case d.Kind == reconcile.Obsolete:
		return describeObject(d) + " is outdated"
	case d.Part == reconcile.PartPublic:
		return describeObject(d) + " has another label, ID or subject"
	}
	return describeObject(d) + " has another label"
}

// incomplete returns the presence of a copy with faults, with the reason and the remedy.
func (c *comparison) incomplete(k *KeyCoverage, node string, f faults) (Presence, string) {
	const limit = 4
	if more := len(f.words) - limit; more > 1 {
		f.words = append(f.words[:limit:limit], fmt.Sprintf("%d more objects differ", more))
	}

	p := Incomplete
	next := f.remedy
	switch w, automatic := c.ways[model.Pair{Key: k.Key.Fingerprint, Node: node}]; {
	case !c.slot.Takes(node):
		p = LeftOut
		next = "It does not participate in the slot, so it is not updated"
	case w.State == WayDue && !slices.ContainsFunc(w.Senders, func(from string) bool { return c.answers[from].Answers }):
		next = "It is updated automatically once " + strings.Join(w.Senders, " or ") + " is online again"
	case automatic:
		next = w.updateWords(c.now)
	case !f.follows:
	case k.Device:
		next = "The HSMs copy keys themselves: check their replication"
	case !c.slot.Sync.ByItself():
		next = "Create a certificate package on a node with the current names and certificates, and import it there"
		if i := slices.IndexFunc(k.Holders, func(from string) bool { return c.reports.Helps(from, node, k.Key.Fingerprint) }); i >= 0 {
			next = fmt.Sprintf("Create a certificate package on %s, and import it on %s", k.Holders[i], node)
		}
	}

	return p, strings.TrimSuffix(fmt.Sprintf("%s has the key, but %s. %s", node, ListOf(f.words), next), ". ")
}
