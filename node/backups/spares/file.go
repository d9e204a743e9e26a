package spares

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/files"
)

// This file has the small file that is kept with a spare card.

const (
	format = "keyferry-spare-card-1"
	about  = "Keep this file with the spare card, and add it to a restore. The card then opens backups that are older than it. " +
		"Without the card, this file opens nothing."

	// MaxFile is the size of the largest file.
	MaxFile = 256 << 10
)

// A File has the shares that were copied to one spare card.
type File struct {
	Format  string  `json:"format"`
	About   string  `json:"about"` // for people, as are Cluster and Holder
	Cluster string  `json:"cluster"`
	Holder  string  `json:"holder"`
	Shares  []Share `json:"shares"`
}

// FileOf returns the file of a card. There is none if no share was copied to it.
func FileOf(s *state.State, k model.BackupCard) (File, bool) {
	shares := Of(Usable(s.Backup), k.Point)
	return File{Format: format, About: about, Cluster: s.Cluster.Name, Holder: k.Holder, Shares: shares}, len(shares) > 0
}

// Card returns the check value of the spare.
func (f File) Card() string { return model.CardCheck(f.Shares[0].Point) }

// Name returns the name under which the file is downloaded.
func (f File) Name() string {
	return "keyferry-spare-card-" + strings.ReplaceAll(f.Card(), " ", "") + ".json"
}

// Encode returns the content of the file.
func (f File) Encode() ([]byte, error) {
	text, err := json.MarshalIndent(f, "", "  ")
	return append(text, '\n'), err
}

// Check refuses the file of a card that the cluster has removed.
func (f File) Check(b model.Backup) error {
	if Removed(b, f.Shares[0].Point) {
		return fmt.Errorf("the spare card %s was removed or reported lost, so its file is not used: continue without the file. "+
			"If the card is needed, a security officer first chooses it for backups again", f.Card())
	}
	return nil
}

// IsFile reports whether a text is meant to be the file of a spare card, even a damaged one.
func IsFile(text []byte) bool {
	text = bytes.TrimSpace(files.Decode(text))
	return bytes.HasPrefix(text, []byte("{")) && bytes.Contains(text, []byte(`"keyferry-spare-card-`))
}

// Parse reads the file of a spare card.
func Parse(content []byte) (f File, err error) {
	if !IsFile(content) {
		return File{}, errors.New("this is not the file of a spare card, which is named keyferry-spare-card-….json")
	}

	text, err := files.Text(content)
	if err != nil {
		return File{}, fmt.Errorf("this file of a spare card cannot be read: %w", err)
	}

	damaged := errors.New("this file of a spare card is damaged: use another copy, or a backup that is newer than the card")
	if len(content) > MaxFile || json.Unmarshal(text, &f) != nil {
		return File{}, damaged
	}
	if f.Format != format {
		return File{}, fmt.Errorf("this file of a spare card has the format %.40q, which this version does not know: upgrade Keyferry", f.Format)
	}
	if len(f.Shares) == 0 {
		return File{}, damaged
	}

	for i, s := range f.Shares { // one card has one share of each backup key
		again := slices.ContainsFunc(f.Shares[:i], func(other Share) bool { return bytes.Equal(other.Key, s.Key) })
		if again || !s.Valid() || !bytes.Equal(s.Point, f.Shares[0].Point) {
			return File{}, damaged
		}
	}
	return f, nil
}
