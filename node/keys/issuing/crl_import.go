package issuing

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// This file merges the lists that another program has signed with a CA key into the cluster's record of that key. Holds are in crl_holds.go.

// An Importing has lists that a key has signed earlier.
type Importing struct {
	File      []byte `json:"file"`                 // one or more CRLs, in PEM or DER
	OtherName bool   `json:"other_name,omitempty"` // also take over those that write the name of the CA differently
}

// PreviewImport returns what ImportAll would do.
func (c CRLs) PreviewImport(slot, fingerprint string, in Importing) (Review, error) {
	_, review, err := draftImport(c.h.State(), model.CRLRef{Slot: slot, Key: fingerprint}, in, c.h.Now())
	return review, err
}

// ImportAll continues the lists in a file: later lists have their entries, and higher numbers.
func (c CRLs) ImportAll(ctx context.Context, caller callers.Caller, slot, fingerprint string, in Importing) (Review, error) {
	s := c.h.State()
	cmd, v, err := draftImport(s, model.CRLRef{Slot: slot, Key: fingerprint}, in, c.h.Now())
	if err != nil {
		return Review{}, err
	}
	label, _ := KeyLabel(s, slot, fingerprint)
	begin := acts.Act{Caller: caller, Permission: model.MayManageKeys, Name: model.ActImportCRL, Object: "slot/" + slot, Unabridged: true,
		Key: model.ActKey{Fingerprint: fingerprint, Label: label}, Detail: detail("for key "+acts.Short(fingerprint), v.Parts)}.Begin("")
	return v, c.h.Acts.DoAs(ctx, caller, begin, func() error {
		cmd.Act = begin.ID
		return c.report(ctx, cmd.ImportInParts()...)
	})
}

// report sends commands within an act.
func (c CRLs) report(ctx context.Context, commands ...commands.Command) error {
	for _, cmd := range commands {
		if _, err := c.h.Cluster.Apply(context.WithoutCancel(ctx), cmd, c.h.Self()); err != nil && !errors.Is(err, model.Behind) {
			return err
		}
	}
	return nil
}

// A crlImport is a file with what the cluster knows of its key.
type crlImport struct {
	crlReader
	crlFile
	current *foundCRL // nil if the key has no list
}

// draftImport returns the command for an import, and its description for the user. It changes nothing.
func draftImport(s *state.State, of model.CRLRef, in Importing, now time.Time) (*commands.ImportCRL, Review, error) {
	l, err := s.ActiveCRL(of.Slot, of.Key)
	if err != nil {
		return nil, Review{}, err
	}

	l.Issuer = s.CAName(l)
	d := crlImport{crlReader: crlReader{record: l, subject: cmp.Or(s.CACertificate(l).Subject, "not known"), otherName: in.OtherName, now: now}}
	if list, err := certs.ParseCRL(l.Current.DER); err == nil {
		d.current = new(newFoundCRL(list, l.Current.DER))
		if l.Current.Imported {
			d.imported = d.current
		}
	}

	if d.crlFile, err = d.read(in.File); err != nil {
		return nil, Review{}, fieldError{"file", err}
	}
	if len(d.leftOut) > 0 { // the next list would lack its entries
		return nil, Review{}, fieldError{"file", invalid("nothing was imported, because %v. If that CRL does not matter, remove it from the file", d.leftOut[0])}
	}

	cmd := d.command(of)
	cmd.Stale = s.Unconfirmed(l) && crlExpired(cmd.List, now)
	s.Spare(cmd)

	merged, err := state.MergedCRL(cmd, s, s.Index+1, now)
	if err == nil {
		cmd.Changes = d.changes(merged)
		merged, err = state.MergedCRL(cmd, s, s.Index+1, now)
	}
	if err != nil {
		return nil, Review{}, err
	}

	v := d.review(merged)
	if s.Unconfirmed(l) && (len(cmd.List.DER) == 0 || cmd.Stale) {
		v.Warnings = append(v.Warnings, "The file has no valid full CRL of this CA, so you still have to import a later one, or confirm that there is none.")
	} else if s.Unconfirmed(l) && bytes.Equal(l.Current.DER, cmd.List.DER) {
		v.Warnings = append(v.Warnings, "The cluster already knew this CRL. If a later one was published anywhere, import that too, or its revocations are lost.")
	}
	return cmd, v, nil
}

// command returns the import of the latest list that programs can use as the current one.
func (d crlImport) command(of model.CRLRef) *commands.ImportCRL {
	cmd := &commands.ImportCRL{Of: of, Partial: slices.ContainsFunc(d.lists, d.isPartial)}
	for _, l := range d.lists {
		if l.Base == nil && l.signed.Issuer == d.record.Issuer {
			cmd.List = l.signed
			cmd.Entries = l.entries.Revocations
			cmd.List.Scoped = d.isPartial(l)
			cmd.Scope = l.scope
		}
	}
	if highest := slices.MaxFunc(d.lists, func(a, b foundCRL) int { return a.number().Cmp(b.number()) }); highest.signed.Number != cmd.List.Number {
		cmd.Highest = highest.signed.Number
	}
	return cmd
}

// isPartial reports whether another list may have entries that l lacks.
func (d crlImport) isPartial(l foundCRL) bool { return l.Scope != "" || d.lacksDelta(l) }

// lacksDelta reports whether a full list names a delta list, and the file has no later list.
func (d crlImport) lacksDelta(l foundCRL) bool {
	return l.HasDelta && l.Base == nil && !slices.ContainsFunc(d.lists, func(o foundCRL) bool { return o.Scope == l.Scope && o.compare(l) > 0 })
}

// strength orders the entries for one certificate: a revocation outlasts any hold, and a hold any release of another hold.
func strength(r model.Revocation) int {
	switch r.Reason {
	case model.ReasonRelease:
		return 1
	case model.ReasonHold:
		return 2
	}
	return 3
}

// changes returns the entries that must be added to merged, or altered in it, so that it reflects all lists together. merged is the record
// after the import of the new current list alone.
func (d crlImport) changes(merged model.CRL) (changes []model.Revocation) {
	type claim struct {
		model.Revocation
		news bool // from a later list than the current one, so its reason replaces an earlier one
	}

	// Find the entry that wins for each serial number, first among the record and then among the lists of the file.
	strongest := map[string]claim{}
	consider := func(r model.Revocation, in foundCRL, news bool) {
		if r.Reason == model.ReasonHold && d.releases(r, in) {
			r.Reason = model.ReasonRelease
		}
		if before, has := strongest[r.Serial]; !has || strength(r) > strength(before.Revocation) || (news && strength(r) == strength(before.Revocation)) {
			strongest[r.Serial] = claim{model.Revocation{Serial: r.Serial, Reason: r.Reason, Time: r.Time, InvalidSince: r.InvalidSince}, news}
		}
	}

	for _, r := range d.record.Revocations {
		// Once Keyferry has signed the current list, the record may not show which list a hold came from. If the file has the same hold, the
		// file alone decides.
		if d.imported != nil || !d.repeats(r) {
			consider(r, d.sourceOf(r), false)
		}
	}

	for _, l := range d.lists {
		if d.record.SignedHere(l.signed.DER) { // the record has its entries, or later ones
			continue
		}
		for _, r := range l.entries.Revocations {
			own, _ := d.record.Revocation(r.Serial)
			consider(r, l, own.By == "" && (d.current == nil || l.compare(*d.current) > 0))
		}
	}

	for _, serial := range slices.Sorted(maps.Keys(strongest)) {
		want := strongest[serial]
		r, has := merged.Revocation(serial)
		differs := r.Reason != want.Reason && (r.Reason == model.ReasonHold || want.news)
		// The release of a hold that the record lacks is remembered, so that an earlier list cannot add the hold later.
		adds := want.Reason != model.ReasonRelease || !merged.HoldEnded(want.Revocation)
		if (!has && adds) || (has && differs) {
			changes = append(changes, want.Revocation)
		}
	}

	return changes
}

// review describes an import. Its parts depend only on the file, so that an approval stays valid.
func (d crlImport) review(after model.CRL) (v Review) {
	const named = 10
	last := d.lists[len(d.lists)-1]
	others := d.lists[:len(d.lists)-1]
	v.add("Issuer", last.Issuer.String())
	v.add("Number", cmp.Or(last.signed.Number, "none"))
	v.add("Signed", formatMinute(last.ThisUpdate))
	v.add("Entries", strconv.Itoa(len(last.Entries)))
	for _, l := range others[max(0, len(others)-named):] {
		v.add("Together with", fmt.Sprintf("%s, entries: %d", l, len(l.Entries)))
	}

	if len(others) > named {
		v.add("Further CRLs", strconv.Itoa(len(others)-named))
	}

	var all []byte
	for _, l := range d.lists {
		all = append(all, l.signed.DER...)
	}

	v.add("SHA-256", keyforms.SHA256(all))
	d.explainEntries(&v.Remarks, after)
	d.explainLists(&v.Remarks, after)
	return v
}

func (d crlImport) explainEntries(v *Remarks, after model.CRL) {
	added := 0
	held := 0
	released := map[string]bool{}
	for _, r := range after.Revocations {
		if _, had := d.record.Revocation(r.Serial); !had {
			added++
		}
		if r.Reason == model.ReasonHold {
			held++
		}
	}

	for _, l := range append(slices.Clip(d.lists), foundCRL{entries: d.record}) {
		for _, r := range l.entries.Revocations {
			if _, stays := after.Revocation(r.Serial); !stays && r.Reason == model.ReasonHold {
				released[r.Serial] = true
			}
		}
	}

	v.Notes = append(v.Notes, fmt.Sprintf("New revocations: %d.", added))
	if len(released) > 0 {
		v.Warnings = append(v.Warnings, fmt.Sprintf("A later CRL releases the hold on %s, which the next CRL no longer lists: %s.",
			acts.Plural(len(released), "certificate"), some(slices.Sorted(maps.Keys(released)))))
	}
	if held > 0 {
		v.Warnings = append(v.Warnings, fmt.Sprintf("Certificates that stay on hold: %d. To release one, import its CRL together with the one that ends it.", held))
	}
}

func (d crlImport) explainLists(v *Remarks, after model.CRL) {
	warn := func(format string, args ...any) {
		if text := fmt.Sprintf(format, args...); !slices.Contains(v.Warnings, text) {
			v.Warnings = append(v.Warnings, text)
		}
	}

	if len(d.foreign) > 0 {
		warn("Left out: %s that this key has not signed, of %s.", acts.Plural(len(d.foreign), "CRL"), d.foreignIssuers())
	}

	last := d.lists[len(d.lists)-1]
	for _, l := range d.lists {
		if l.signed.Issuer != d.record.Issuer {
			warn("The file names the issuer %s, and new CRLs name %s. They cover only certificates that have this second name as their issuer.", l.Issuer, d.subject)
		}

		if l.Scope != "" {
			warn("A CRL with an issuing distribution point may cover only some certificates. New CRLs cover all: if this CA has further parts, import them too.")
		}

		if d.lacksDelta(l) {
			warn("The %s names a delta CRL, which may have later revocations. Import both in one file.", l)
		}
	}

	if after.Settings.Automatic && after.MayLackParts() {
		warn("Automatic renewal waits until a person has signed the next CRL.")
	}
	if !last.NextUpdate.IsZero() && d.now.After(last.NextUpdate) && (d.current == nil || last.compare(*d.current) >= 0) {
		warn("The %s expired on %s. If the CA program has signed a later one, import that too.", last, day(last.NextUpdate))
	}
	if len(d.lists) > 1 {
		v.Notes = append(v.Notes, fmt.Sprintf("The entries of %d CRLs are taken over.", len(d.lists)))
	}
	if d.others > 0 {
		v.Notes = append(v.Notes, fmt.Sprintf("Left out, because it is no CRL: %s.", acts.Plural(d.others, "object")))
	}
	if d.current != nil && bytes.Equal(after.Current.DER, d.record.Current.DER) && last.compare(*d.current) < 0 {
		v.Notes = append(v.Notes, "The current CRL is a later one, and stays.")
	}
}
