package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const copyrightHead = `Keyferry
Source: https://github.com/keyferry/keyferry
Copyright 2026 The Keyferry authors

Licensed under the Apache License, Version 2.0. Its text is in
/usr/share/common-licenses/Apache-2.0.
RPMs and archives have it in the file LICENSE.

The program contains the works below, each under its own license. The source
of a Go module is at https://NAME, or from "go mod download NAME@VERSION". The
Go runtime and standard library have the same license as golang.org/x/sys.
`

var (
	licenseFile = regexp.MustCompile(`^(?i:LICEN[CS]E|COPYING|NOTICE)([.-].*)?$`)
	// Debian's policy asks for a reference in place of this text.
	apacheText = regexp.MustCompile(`(?s)Apache License\s+Version 2\.0, January 2004.*?(END OF TERMS AND CONDITIONS|$)`)
)

// addCopyright collects the licenses of the modules that are linked into the program, and of the files that it embeds.
func (r release) addCopyright() error {
	files, err := r.moduleLicenses()
	if err != nil {
		return err
	}

	for _, pattern := range r.embedded {
		embedded, err := filepath.Glob(pattern)
		if err != nil {
			return err
		}
		for _, path := range embedded {
			files["In WebConf: "+strings.TrimSuffix(filepath.Base(path), ".LICENSE.txt")] = path
		}
	}

	text := []byte(copyrightHead)
	for _, title := range slices.Sorted(maps.Keys(files)) {
		content, err := os.ReadFile(files[title])
		if err != nil {
			return err
		}
		license := apacheText.ReplaceAllString(string(content), "Apache License, Version 2.0: see /usr/share/common-licenses/Apache-2.0.")
		text = fmt.Appendf(text, "\n%s\n%s\n\n%s\n", strings.Repeat("=", 78), title, strings.TrimSpace(strings.ReplaceAll(license, "\r\n", "\n")))
	}

	return r.root.write(r.docs()+"/copyright", text)
}

// moduleLicenses returns the paths of license files by their titles. It searches from each linked package up to its module,
// since some packages have their own license.
func (r release) moduleLicenses() (map[string]string, error) {
	cmd := goCommand("list", "-deps", "-buildvcs=false", "-json=Dir,Module", "./cmd/"+r.name)
	cmd.Env = r.environment(r.target)
	out, err := output(cmd)
	if err != nil {
		return nil, err
	}

	files := map[string]string{}
	for d := json.NewDecoder(strings.NewReader(out)); d.More(); {
		var p struct {
			Dir    string
			Module *struct {
				Path, Version, Dir string
				Main               bool
			}
		}
		if err := d.Decode(&p); err != nil {
			return nil, err
		}
		if p.Module == nil || p.Module.Main {
			continue
		}

		found := false
		for dir := p.Dir; strings.HasPrefix(dir, p.Module.Dir); dir = filepath.Dir(dir) {
			entries, err := os.ReadDir(dir)
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				if !e.IsDir() && licenseFile.MatchString(e.Name()) && filepath.Ext(e.Name()) != ".go" {
					path := filepath.Join(dir, e.Name())
					files[p.Module.Path+"@"+p.Module.Version+": "+strings.TrimPrefix(path, p.Module.Dir+"/")] = path
					found = true
				}
			}
		}

		if !found {
			return nil, fmt.Errorf("the module %s has no license file", p.Module.Path)
		}
	}

	return files, nil
}
