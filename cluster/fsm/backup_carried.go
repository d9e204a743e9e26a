package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A carried backup is a file that people keep away from the nodes, such as on a stick in a safe. It rests on two records. A node reports
// which keys a drill has verified in the file with a certain digest. A person then says where that file is kept, which no node can check.
// So it is kept apart from the stored backups, on which sealing and retention rely.

func applyReportProved(c *commands.ReportProved, s *state.State, m model.Meta) error {
	f := c.File
	old := s.Backup.Files[f.SHA256]
	f.Name = cmp.Or(old.Name, f.Name)
	f.Places = old.Places
	f.Drilled = m.Time
	f.Void = ""

	s.Backup.Files = cow.With(s.Backup.Files, f.SHA256, f)
	s.Backup.Proved = cow.With(s.Backup.Proved, state.ProvedName(f.SHA256, c.Keys.Slot), c.Keys)
	trimDrilledFiles(s)
	return nil
}

// trimDrilledFiles forgets the files without a place, except those that were drilled last.
func trimDrilledFiles(s *state.State) {
	var waiting []model.DrilledFile
	for _, sha256 := range cow.SortedKeys(s.Backup.Files) {
		if f := s.Backup.Files[sha256]; len(f.Places) == 0 {
			waiting = append(waiting, f)
		}
	}

	slices.SortStableFunc(waiting, func(a, b model.DrilledFile) int { return b.Drilled.Compare(a.Drilled) })
	for _, f := range waiting[min(len(waiting), model.MaxUncarried):] {
		s.Backup.Files = model.OrNil(cow.Without(s.Backup.Files, f.SHA256))
		forgetProved(s, f.SHA256)
	}
}

func forgetProved(s *state.State, sha256 string) {
	rest := maps.Clone(s.Backup.Proved)
	maps.DeleteFunc(rest, func(name string, _ model.ProvedKeys) bool {
		return strings.HasPrefix(name, state.ProvedName(sha256, ""))
	})
	s.Backup.Proved = model.OrNil(rest)
}

// voidDrilledFiles forgets what drills have shown of the files of one backup or, without an ID, of all. Their places stay, so that people
// see which files need another drill.
func voidDrilledFiles(s *state.State, id, why string) {
	for sha256, f := range s.Backup.Files {
		if id == "" || f.ID == id {
			f.Void = why
			s.Backup.Files = cow.With(s.Backup.Files, sha256, f)
			forgetProved(s, sha256)
		}
	}
}

func applyCarryBackup(c *commands.CarryBackup, s *state.State, m model.Meta) error {
	f, drilled := s.Backup.Files[c.SHA256]
	switch {
	case c.Once && slices.ContainsFunc(f.Places, func(k model.KeptAt) bool { return k.Place == c.Place }):
		return model.Refuse("carried-exists", model.Clip(c.Place))
	case !drilled || f.Void != "":
		return model.Refuse("carried-not-drilled")
	case f.Opens != s.Backup.Opens():
		return model.Refuse("carried-other-secrets")
	}

	overwritten := func(k model.KeptAt) bool { return k.Place == c.Place && k.File == c.Name }
	for _, other := range state.CarriedFiles(s) {
		setPlaces(s, other, slices.DeleteFunc(slices.Clone(other.Places), overwritten))
	}

	places := append(placesWithout(f.Places, c.Place), model.KeptAt{Place: c.Place, File: c.Name, By: m.Actor.String(), Time: m.Time})
	setPlaces(s, f, places)
	switch {
	case len(places) > model.MaxPlaces:
		return model.Refuse("carried-places-full", model.MaxPlaces)
	case len(state.CarriedFiles(s)) > model.MaxCarried:
		return model.Refuse("carried-full", model.MaxCarried)
	}

	trimDrilledFiles(s)
	return nil
}

func placesWithout(places []model.KeptAt, place string) []model.KeptAt {
	return slices.DeleteFunc(slices.Clone(places), func(k model.KeptAt) bool { return k.Place == place })
}

func setPlaces(s *state.State, f model.DrilledFile, places []model.KeptAt) {
	f.Places = nil // as a snapshot has an empty list
	if len(places) > 0 {
		f.Places = places
		f.Name = places[0].File
	}
	s.Backup.Files = cow.With(s.Backup.Files, f.SHA256, f)
}

func applyForgetCarried(c *commands.ForgetCarried, s *state.State) error {
	f := s.Backup.Files[c.SHA256]
	if len(f.Places) == 0 || f.Name != c.Name {
		return model.Refuse("no-carried")
	}

	var rest []model.KeptAt
	if c.Place != "" {
		rest = placesWithout(f.Places, c.Place)
	}
	if len(rest) == len(f.Places) {
		return model.Refuse("no-carried-place", f.Name)
	}

	setPlaces(s, f, rest)
	trimDrilledFiles(s)
	return nil
}
