package audit

import (
	"context"
	"crypto"
	"io"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// export writes the entries of the files and of the state as one export. It refuses a range that may include a gap, so that
// nobody takes a part of the log for all of it.
func (a *Archive) export(ctx context.Context, to io.Writer, since, until time.Time, signer crypto.Signer) error {
	var s *state.State
	var c chain
	if err := a.locked(ctx, func() error {
		if s = a.update(ctx, true); len(s.Audit) == 0 {
			return acts.Refuse("node %s has not got the audit log yet", a.h.Name())
		}
		c = a.index.chain(s)
		if st := a.published.Load().status; st.MissingTo > 0 && since.Before(st.Since) {
			return acts.Refuse("%s on node %s. Export on another node, or only since %s. The alert about the gap says how to close it",
				st.Lacks(), a.h.Name(), st.Since.UTC().Format(time.RFC3339Nano))
		}
		return ctx.Err()
	}); err != nil {
		return err
	}

	older, recent := selectRange(c.older, s.Audit, since, until)
	if len(older) == 0 {
		return Write(ctx, to, s, recent, a.h.Name(), a.keys.NodeCertificate(), signer)
	}

	h, signed, err := a.headerFor(s, older, recent)
	if err != nil {
		return err
	}

	return writeParts(ctx, to, h, func(yield func(part, error) bool) {
		for i, f := range older {
			p, err := a.part(f)
			if i == 0 {
				p = p.between(since, time.Time{})
			}
			if i == len(older)-1 && len(recent) == 0 {
				p = p.between(time.Time{}, until)
			}
			if !signed[f.Name] {
				p.signatures = nil
			}
			if !yield(p, err) {
				return
			}
		}

		yield(partOf(s, recent), nil)
	}, a.h.Name(), signer)
}

// selectRange is Between for files and the entries that follow them. The first and the last file may have entries outside the range.
func selectRange(older []File, recent []model.Entry, since, until time.Time) ([]File, []model.Entry) {
	from := slices.IndexFunc(older, func(f File) bool { return !f.Newest.Before(since) })
	if from < 0 {
		return nil, Between(recent, since, until)
	}
	older = older[from:]
	recent = Between(recent, time.Time{}, until)
	for len(recent) == 0 && len(older) > 0 && older[len(older)-1].after(until) {
		older = older[:len(older)-1]
	}
	return older, recent
}

// headerFor returns the header for an export, and the files whose signers it lists. A signer is left out only after hundreds of identities, or
// if its key was used under two names. The later signatures cover the files of such signers as well.
func (a *Archive) headerFor(s *state.State, older []File, recent []model.Entry) (header, map[string]bool, error) {
	signers := newSignerList(s, signersOf(s, Signer{a.h.Name(), a.keys.NodeCertificate()}))
	format := formatOf(recent)
	signed := map[string]bool{}
	for _, f := range slices.Backward(older) {
		content, err := a.Read(f)
		if err != nil {
			return header{}, nil, err
		}
		h, err := readHeader(content)
		if err != nil {
			return header{}, nil, err
		}
		signed[f.Name] = signers.add(h.Signers...)
		format = max(format, h.Format)
	}

	return newHeader(s, format, signers.list), signed, nil
}

func (a *Archive) part(f File) (part, error) {
	content, err := a.Read(f)
	if err != nil {
		return part{}, err
	}
	return readPart(content)
}
