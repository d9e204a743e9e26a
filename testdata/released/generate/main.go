// Generate writes COMMIT.go in the current directory: a file that compiles only while all exported names of that commit exist
// with the same types. It covers fields, methods, the method sets of interfaces and comparability, but not the values of constants.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: generate COMMIT")
	}
	if err := generate(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func generate(commit string) error {
	dir, err := os.MkdirTemp("", "released")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := checkOut(commit, dir); err != nil {
		return err
	}
	packages, err := load(dir)
	if err != nil {
		return err
	}
	f := newFile()
	for _, p := range packages {
		if err := f.usePackage(p); err != nil {
			return err
		}
	}
	text, err := f.text(commit)
	if err != nil {
		return err
	}
	return os.WriteFile(commit+".go", text, 0o644)
}

// checkOut writes the files of a commit to dir.
func checkOut(commit, dir string) error {
	top, err := run(".", nil, "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return err
	}
	archive, err := run(strings.TrimSpace(string(top)), nil, "git", "archive", "--end-of-options", commit)
	if err != nil {
		return err
	}
	_, err = run(dir, archive, "tar", "-x")
	return err
}

// load compiles the module in dir, and returns the packages that other modules can import.
func load(dir string) ([]*types.Package, error) {
	out, err := run(dir, nil, "go", "list", "-trimpath", "-export", "-deps", "-json=ImportPath,Name,Export,DepOnly", "./...")
	if err != nil {
		return nil, err
	}
	exports := map[string]string{}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	var packages []*types.Package
	for list := json.NewDecoder(bytes.NewReader(out)); ; {
		var listed struct {
			ImportPath, Name, Export string
			DepOnly                  bool
		}
		if err := list.Decode(&listed); errors.Is(err, io.EOF) {
			return packages, nil
		} else if err != nil {
			return nil, err
		}
		exports[listed.ImportPath] = listed.Export
		if listed.DepOnly || listed.Name == "main" || listed.Export == "" || internal(listed.ImportPath) {
			continue
		}
		p, err := from.Import(listed.ImportPath)
		if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
}

func internal(path string) bool { return strings.Contains("/"+path+"/", "/internal/") }

func run(dir string, in []byte, name string, args ...string) ([]byte, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = dir, bytes.NewReader(in), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", name, strings.Join(args, " "), err)
	}
	return out, nil
}
