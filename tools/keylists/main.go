// Command keylists finds code that uses the field Inventory.Keys. That field is empty in the daemon, so such code would compile, pass
// most tests, and see no keys. "make vet" runs this in the root of the repository. Tests may use the field.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

const (
	fsmPath = "github.com/keyferry/keyferry/cluster/fsm"
	owner   = "keys_list.go" // the file of fsm that hides the field
)

// A listedPackage is what "go list" says about a package.
type listedPackage struct {
	Dir, ImportPath, Export string
	GoFiles, CgoFiles, Deps []string
}

func main() {
	log.SetFlags(0)
	packages, err := list()
	if err != nil {
		log.Fatal(err)
	}

	files := token.NewFileSet()
	imports := importer.ForCompiler(files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(packages[path].Export) })
	var found []string
	for path, p := range packages {
		if path != fsmPath && !slices.Contains(p.Deps, fsmPath) {
			continue
		}

		places, err := uses(files, imports, p)
		if err != nil {
			log.Fatal(err)
		}
		found = append(found, places...)
	}

	slices.Sort(found)
	for _, place := range found {
		fmt.Println(place + ": Inventory.Keys is empty in the daemon: use Inventory.List")
	}
	if len(found) > 0 {
		os.Exit(1)
	}
}

// list returns the packages of the module and their dependencies, by import path.
func list() (map[string]listedPackage, error) {
	command := exec.Command("go", "list", "-buildvcs=false", "-export", "-deps", "-json=Dir,ImportPath,Export,GoFiles,CgoFiles,Deps", "./...")
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the packages: %w", err)
	}

	packages := map[string]listedPackage{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("reading the list of packages: %w", err)
		}
		packages[p.ImportPath] = p
	}
	return packages, nil
}

// uses returns the places at which a package selects the field.
func uses(files *token.FileSet, imports types.Importer, p listedPackage) (places []string, err error) {
	var parsed []*ast.File
	for _, name := range slices.Concat(p.GoFiles, p.CgoFiles) {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, fmt.Errorf("parsing a Go file: %w", err)
		}
		parsed = append(parsed, file)
	}

	info := &types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}
	config := types.Config{Importer: imports, FakeImportC: true}
	if _, err := config.Check(p.ImportPath, files, parsed, info); err != nil {
		return nil, fmt.Errorf("checking the types of %s: %w", p.ImportPath, err)
	}

	for expr, selection := range info.Selections {
		place := files.Position(expr.Sel.Pos())
		if isKeysField(selection.Obj()) && (p.ImportPath != fsmPath || filepath.Base(place.Filename) != owner) {
			places = append(places, place.String())
		}
	}
	return places, nil
}

func isKeysField(o types.Object) bool {
	if o.Name() != "Keys" || o.Pkg().Path() != fsmPath {
		return false
	}
	field, _, _ := types.LookupFieldOrMethod(o.Pkg().Scope().Lookup("Inventory").Type(), false, nil, "Keys")
	return o == field
}
