package restoreflow

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
)

// This file takes the files of spare cards, and says which cards a restore needs.

// spareFile returns the content of a file that was added, if it is that of a spare card.
func spareFile(from io.ReaderAt, size int64) ([]byte, bool) {
	content := make([]byte, min(size, spares.MaxFile+1))
	_, err := io.ReadFull(io.NewSectionReader(from, 0, size), content)
	return content, err == nil && spares.IsFile(content)
}

// addSpare keeps the shares in the file of a spare card. known is zero before the cluster is restored.
func (f *Flow) addSpare(content []byte, known model.Backup) (File, error) {
	spare, err := spares.Parse(content)
	if err == nil {
		err = spare.Check(known)
	}
	if err != nil {
		return File{}, acts.Refusing(err)
	}
	defer f.changed()

	if err := spares.Keep(f.node.Dir, spares.FromCard, spare.Shares); err != nil {
		return File{}, fmt.Errorf("keeping the file of the spare card on this node: %w", err)
	}
	return File{Name: spare.Name()}, nil
}

// cardHolders names the holders of a backup key for a plan, with the spares that can stand in for them. It returns "" for a damaged lock.
func (f *Flow) cardHolders(p *Plan, lost *state.State, encoded []byte) string {
	lock, err := backups.ReadLock(encoded)
	if err != nil { // the step that uses it reports this
		return ""
	}

	kept, err := spares.Kept(f.node.Dir)
	if err != nil {
		p.warn("The shares of some spare cards cannot be read (%v). Add their files again.", err)
	}

	names := backups.HolderNames(spares.Extend(lock, spares.Usable(lost.Backup)), lost.Backup.Cards.Known)
	for i, share := range spares.Extend(lock, spares.Usable(lost.Backup, kept)).Shares {
		names[i] = cmp.Or(names[i], "card "+model.CardCheck(share.Holders[0].Point))
		if checks := spares.Checks(share); len(checks) > 0 {
			names[i] += " (or the spare card " + strings.Join(checks, " or ") + ")"
		}
	}

	return fmt.Sprintf("%d of %s", lock.Need, text.And(names))
}
