package configure

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/node/hsms/libraries"
)

// An Offer is a module that can be chosen, or is already configured.
type Offer struct {
	Name    string `json:"name"`
	Path    string `json:"path"`
	Chosen  bool   `json:"chosen"`
	Problem string `json:"problem,omitempty"` // why it cannot be chosen

	env        map[string]string
	needsSetup bool // the library does not work without a configuration file of its own
}

// Offers lists the modules in the file, and then the other installed ones.
func Offers(file config.File) []Offer { return offers(file, libraries.Find(nil, os.Getuid())) }

func offers(file config.File, installed []libraries.Library) []Offer {
	list := []Offer{}
	for _, m := range file.Modules {
		list = append(list, Offer{Name: m.Name, Path: m.Path, Chosen: true})
	}
	for _, l := range installed {
		if !slices.ContainsFunc(list, func(o Offer) bool { return sameFile(o.Path, l.Path) }) {
			list = append(list, offerOf(l, list))
		}
	}
	return list
}

// offerOf returns the offer for a library, with a name that none of the others has.
func offerOf(l libraries.Library, others []Offer) Offer {
	base := config.ModuleName(l.Path)
	o := Offer{Name: base, Path: l.Path, Problem: l.Problem, env: maps.Clone(l.Env), needsSetup: len(l.Asks) > 0}
	for n := 2; slices.ContainsFunc(others, func(other Offer) bool { return other.Name == o.Name }); n++ {
		o.Name = fmt.Sprintf("%s-%d", base, n)
	}
	return o
}

// pick finds a module by its name or path. A library elsewhere must be as safe from other users as those in the list.
func pick(list []Offer, wanted string) (Offer, error) {
	if strings.Contains(wanted, "/") || strings.Contains(wanted, ".so") {
		path, err := filepath.Abs(wanted)
		if err != nil {
			return Offer{}, err
		}
		if i := slices.IndexFunc(list, func(o Offer) bool { return sameFile(o.Path, path) || filepath.Base(o.Path) == wanted }); i >= 0 {
			return list[i], nil
		}
		o := offerOf(libraries.Find([]libraries.Listed{{Path: path}}, os.Getuid())[0], list)
		if o.Problem == "" && !isELF(path) {
			o.Problem = path + " is not a shared library: give the path of the vendor's .so file"
		}
		return o, nil
	}

	var names []string
	for _, o := range list {
		if strings.EqualFold(o.Name, wanted) {
			return o, nil
		}
		names = append(names, o.Name)
	}

	if names == nil {
		return Offer{}, ErrNoneInstalled
	}
	return Offer{}, fmt.Errorf("no module %q is installed: choose one of %s, or give the path of its library", wanted, strings.Join(names, ", "))
}

func sameFile(a, b string) bool {
	one, err1 := os.Stat(a)
	other, err2 := os.Stat(b)
	return a == b || (err1 == nil && err2 == nil && os.SameFile(one, other))
}

// isELF reports whether a file has the ELF magic number. Only loading it, as "serve --check" does, shows that it is a module.
func isELF(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	var magic [4]byte
	_, err = io.ReadFull(f, magic[:])
	return err == nil && string(magic[:]) == "\x7fELF"
}
