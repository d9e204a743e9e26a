package surface

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/keyferry/keyferry/"

// allowed has the exported names that the next release adds, and why they cannot be in internal. Empty it after a release.
var allowed = map[string]string{
	"hsm.HoldCertificates": nameOfTest,
	"hsm.WithoutOptional":  nameOfTest,
	"hsm.InNetHSM":         "a further value of the released type Creation",
	"hsm.OpRecheck":        "the operations of the worker are one released list",
	"hsm.OpTestProgress":   "the operations of the worker are one released list",

	"hsm.OpWrapFor":      workerOperation,
	"hsm.OpExportHashes": workerOperation,
	"hsm.OpImportHashes": workerOperation,
	"hsm.OpOpenWrapped":  workerOperation,
	"hsm.WrappedArgs":    workerOperation,
	"hsm.WrappedReply":   workerOperation,

	"hsm/hsmtest.HalfCMAC": fault,
	"hsm/hsmtest.Newest":   fault,
	"hsm/hsmtest.Oldest":   fault,
	"hsm/hsmtest.Omit":     fault,

	"hsm/hsmtest.DeviceNamed":  standIn,
	"hsm/hsmtest.NetHSM":       standIn,
	"hsm/hsmtest.Service":      standIn,
	"hsm/hsmtest.P11KitProxy":  standIn,
	"hsm/hsmtest.P11KitRemote": standIn,
	"hsm/hsmtest.P11KitServer": standIn,
	"hsm/hsmtest.PKCS11Proxy":  standIn,

	"identity.LeafWith": "it is the released function Leaf with one more parameter",

	"node/acts.KeyImported": "a further value of the released type Reason",

	"node/coverage.CountTokens": "it counts the released type Tokens, as the coverage of that package does",

	"node/approvals.CompareSets": policySets,
	"node/approvals.Nearest":     policySets,
	"node/approvals.SetView":     policySets,
	"node/approvals.Sets":        policySets,

	"webconf/paths.Activation":      address,
	"webconf/paths.CodeHolders":     address,
	"webconf/paths.DestroyedKeys":   address,
	"webconf/paths.Keys":            address,
	"webconf/paths.KeysByNode":      address,
	"webconf/paths.RestartForecast": address,
	"webconf/paths.Roles":           address,
	"webconf/paths.Slots":           address,
}

const workerOperation = "the operations of the worker and their types are one released list"

const (
	nameOfTest = "a further value of the released field Ability.Name"
	policySets = "it groups the released type PolicyView, which the same package builds"
	address    = "the addresses of pages are one released list, which alerts and commands use too"
	fault      = "a further value of the released field Fault.Do"
	standIn    = "it builds on the private parts of the released stand-ins"
)

var repository = os.DirFS("../../..")

func TestNoNewPublicNames(t *testing.T) {
	public := publicNames(t)
	released := releasedNames(t)
	if !public["hsm.Token"] || !released["hsm.Token"] {
		t.Fatalf("found %d public and %d released names, without hsm.Token", len(public), len(released))
	}

	for _, name := range slices.Sorted(maps.Keys(public)) {
		if !released[name] && allowed[name] == "" {
			t.Errorf("%s is new and public: put it below internal, or add it to the list in this test with a reason", name)
		}
	}
	for name := range allowed {
		if !public[name] || released[name] {
			t.Errorf("%s is gone or released: remove it from the list in this test", name)
		}
	}
}

// publicNames returns the exported top-level names that other modules can import, such as "node/slots.New".
func publicNames(t *testing.T) map[string]bool {
	names := map[string]bool{}
	for _, name := range goFiles(t) {
		if strings.HasSuffix(name, "_test.go") || slices.Contains(strings.Split(name, "/"), "internal") {
			continue
		}

		file := parse(t, name)
		for _, declared := range topLevelNames(file) {
			if declared.IsExported() && file.Name.Name != "main" {
				names[path.Dir(name)+"."+declared.Name] = true
			}
		}
	}
	return names
}

// goFiles returns the Go files of the module, without test data.
func goFiles(t *testing.T) (files []string) {
	skipped := []string{".git", "bin", "node_modules", "testdata"}
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skipped, entry.Name()):
			return fs.SkipDir
		case path.Ext(name) == ".go":
			files = append(files, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func topLevelNames(file *ast.File) (names []*ast.Ident) {
	for _, declaration := range file.Decls {
		switch d := declaration.(type) {
		case *ast.FuncDecl:
			if d.Recv == nil {
				names = append(names, d.Name)
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				switch s := spec.(type) {
				case *ast.TypeSpec:
					names = append(names, s.Name)
				case *ast.ValueSpec:
					names = append(names, s.Names...)
				}
			}
		}
	}

	return names
}

// releasedNames returns the names that testdata/released uses, in the form of publicNames.
func releasedNames(t *testing.T) map[string]bool {
	files, err := fs.Glob(repository, "testdata/released/*.go")
	if err != nil {
		t.Fatal(err)
	}

	names := map[string]bool{}
	for _, name := range files {
		maps.Copy(names, ownNamesIn(parse(t, name)))
	}
	return names
}

// ownNamesIn returns the names of other packages of this module that a file uses.
func ownNamesIn(file *ast.File) map[string]bool {
	directories := ownImports(file)
	names := map[string]bool{}
	for node := range ast.Preorder(file) {
		selector, is := node.(*ast.SelectorExpr)
		if !is {
			continue
		}
		if qualifier, is := selector.X.(*ast.Ident); is && directories[qualifier.Name] != "" {
			names[directories[qualifier.Name]+"."+selector.Sel.Name] = true
		}
	}
	return names
}

// ownImports returns the directories of the packages of this module that a file imports, by their names in the file.
func ownImports(file *ast.File) map[string]string {
	directories := map[string]string{}
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		directory, own := strings.CutPrefix(imported, module)
		switch {
		case own && spec.Name != nil:
			directories[spec.Name.Name] = directory
		case own:
			directories[path.Base(directory)] = directory
		}
	}
	return directories
}

func parse(t *testing.T, name string) *ast.File {
	t.Helper()
	source, err := fs.ReadFile(repository, name)
	if err != nil {
		t.Fatal(err)
	}

	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}
