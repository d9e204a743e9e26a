package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// PKCS#11 limits neither the names of keys nor their number, but the cluster must. Each key is fitted to the limits
// separately, so that one unusual key does not keep the others from being listed.

// Report returns the differences between the keys found in a slot and the State, as commands within the size limit. gone names
// listed keys that no longer exist. New keys beyond the limit are counted in unlisted; keys that are listed stay listed.
func (s *State) Report(slot, node string, found iter.Seq[model.Held], gone []string, loose int) (list []*commands.ReportKeys, unlisted int) {
	return s.report(slot, node, found, gone, loose, false)
}

// ReportAgain is a faster Report, for a node for which Report has already found no difference under the current protocol. The node's keys
// then have the same purposes as on all other nodes, and every command preserves that. So ReportAgain need not read the other nodes'
// copies of each key.
func (s *State) ReportAgain(slot, node string, found iter.Seq[model.Held], gone []string, loose int) (list []*commands.ReportKeys, unlisted int) {
	return s.report(slot, node, found, gone, loose, true)
}

// report implements Report and, if agreed is set, ReportAgain.
func (s *State) report(slot, node string, found iter.Seq[model.Held], gone []string, loose int, agreed bool) (list []*commands.ReportKeys, unlisted int) {
	known := s.Keys[slot][node]
	loose = min(loose, model.MaxLoose)

	var put, fresh []model.Held
	for h := range found {
		old, listed := known.List().Lookup(h.Fingerprint)

		// CompleteKey maintains these fields, so they must not count as differences.
		h.Since = old.Since
		h.CertsGone = old.CertsGone
		h.CertsSince = old.CertsSince
		h.FromClients = old.FromClients
		if listed && h.Protected == old.Protected {
			h.Born = old.Born
			h.ProtectedSince = old.ProtectedSince
		}
		if h.Stored == old.Stored && h.StoredSince.IsZero() {
			h.StoredSince = old.StoredSince
		}

		// applied returns h as apply would store it. The report itself has only the purpose that the token shows, because the key's
		// purpose may change while the report is on its way.
		applied := func() model.Held {
			after := h
			if agreed && h.Class == model.PrivateKey {
				after.Use = commands.StricterUse(old.Use, h.NewPurpose(old))
				after.Guessed = old.Guessed && h.Guessed
			} else {
				after.Use, after.Guessed = s.purposeAfterReport(slot, h, old)
			}
			return after
		}
		if listed && old == applied() && !known.Kept[h.Fingerprint] {
			continue
		}

		s.FitToLimits(&h)
		switch {
		case !listed:
			fresh = append(fresh, h)
		case old != applied() || known.Kept[h.Fingerprint]:
			put = append(put, h)
		}
	}

	slices.SortFunc(fresh, func(a, b model.Held) int { return cmp.Compare(a.Fingerprint, b.Fingerprint) })
	room := max(0, model.MaxKeys-known.List().Len()+len(gone))
	if len(fresh) > room {
		fresh, unlisted = fresh[:room], len(fresh)-room
	}
	if put = append(put, fresh...); len(put)+len(gone) == 0 && known.Loose == loose && !known.Reported.IsZero() {
		return nil, unlisted
	}

	for first := true; first || len(put)+len(gone) > 0; first = false {
		n := batchSize(put)
		r := min(len(gone), model.MaxReport/2)
		list = append(list, &commands.ReportKeys{Slot: slot, Put: put[:n], Remove: gone[:r], Loose: loose})
		put = put[n:]
		gone = gone[r:]
	}

	list[len(list)-1].Complete = true
	return list, unlisted
}

// batchSize returns how many of the keys fit into one report.
func batchSize(put []model.Held) int {
	size := 0
	for n, h := range put[:min(len(put), model.MaxReport/2)] {
		b, err := json.Marshal(h)
		if size += len(b); err != nil || (size > model.MaxReportSize && n > 0) {
			return max(n, 1)
		}
	}
	return min(len(put), model.MaxReport/2)
}

// FitToLimits shortens the attributes of a key to the cluster's limits. An excess that users can fix becomes the key's obstacle.
func (s *State) FitToLimits(h *model.Held) {
	s.Spare(h)
	if n := h.Certificates; n > model.MaxBeside {
		h.Certificates = model.MaxBeside
		if h.Extractable || h.Obstacle == "" { // otherwise the key could not be copied with fewer certificates either
			h.Obstacle = fmt.Sprintf("%s: %d", model.ObstacleCertificates, n)
		}
	}

	h.ID = shortenName(h.ID, model.MaxKeyID, model.CheckID)
	h.Label = shortenName(h.Label, model.MaxKeyLabel, model.CheckBlob)
	h.Type = shortenName(cmp.Or(h.Type, "unknown"), model.MaxKeyType, model.CheckLine)
	h.Obstacle = model.ClipTo(strings.ToValidUTF8(h.Obstacle, "?"), model.MaxText-len("..."))
	if model.CheckText("attributes", h.Traits, model.MaxTraits) != nil {
		h.Traits = "" // as if the node reported none
	}
}

// shortenName returns s if it is valid, and otherwise its beginning with a digest of the whole. Different texts stay different,
// because a text that looks shortened is shortened too.
func shortenName(s string, limit int, valid func(what, s string, limit int) error) string {
	if valid("", s, limit) == nil && !model.ShortenedPattern.MatchString(s) {
		return s
	}
	sum := sha256.Sum256([]byte(s))
	mark := fmt.Sprintf("… sha256:%x", sum[:16])
	begin := strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, strings.ToValidUTF8(s[:min(len(s), limit-len(mark), 40)], ""))
	return strings.TrimSpace(begin) + mark
}
