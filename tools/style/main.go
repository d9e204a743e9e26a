// Command style checks the rules for Go code that gofmt, vet and staticcheck lack. "make lint" runs it in the root of the repository.
package main

import (
	_ "embed"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"log"
	"maps"
	"os"
	"slices"
	"strings"
)

// older lists the files that were written before these rules, and break them.
//
//go:embed older.txt
var older string

func main() {
	log.SetFlags(0)
	problems, err := checkTree(os.DirFS("."), older)
	if err != nil {
		log.Fatal(err)
	}

	for _, p := range problems {
		fmt.Println(p)
	}
	if len(problems) > 0 {
		os.Exit(1)
	}
}

// checkTree returns a line for each finding outside the exempt files, and for each exemption that is no longer needed.
func checkTree(tree fs.FS, exemptions string) ([]string, error) {
	paths, err := goFiles(tree)
	if err != nil {
		return nil, fmt.Errorf("listing the Go files: %w", err)
	}

	unused := map[string]bool{}
	for line := range strings.Lines(exemptions) {
		if path := strings.TrimSpace(line); path != "" && !strings.HasPrefix(path, "#") {
			unused[path] = true
		}
	}

	var problems []string
	for _, path := range paths {
		found, err := checkFile(tree, path)
		if err != nil {
			return nil, err
		}
		if len(found) > 0 && unused[path] {
			delete(unused, path)
			continue
		}
		problems = append(problems, found...)
	}

	for _, path := range slices.Sorted(maps.Keys(unused)) {
		problems = append(problems, path+": the file has moved or follows the rules: correct tools/style/older.txt")
	}
	return problems, nil
}

func checkFile(tree fs.FS, path string) ([]string, error) {
	source, err := fs.ReadFile(tree, path)
	if err != nil {
		return nil, fmt.Errorf("reading a Go file: %w", err)
	}

	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, fmt.Errorf("parsing a Go file: %w", err)
	}

	var problems []string
	for _, f := range findings(file) {
		problems = append(problems, fmt.Sprintf("%s: %s", files.Position(f.at), f.rule))
	}
	return problems, nil
}

// goFiles returns the Go files of the module. It leaves out test data, and what the targets of the Makefile write.
func goFiles(tree fs.FS) (paths []string, err error) {
	outputs := []string{"bin", "demo", "dist", "release", "site"}
	err = fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (slices.Contains(outputs, path) || slices.Contains([]string{".git", "node_modules", "testdata"}, entry.Name())):
			return fs.SkipDir
		case strings.HasSuffix(path, ".go"):
			paths = append(paths, path)
		}
		return nil
	})
	return paths, err
}
