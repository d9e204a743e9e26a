package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const docDir = "usr/share/doc/keyferry"

var markdownLink = regexp.MustCompile(`(!?\[)([^\]\n]*)\]\(([^)#\s]*)(#[^)\s]*)?\)`)

// addManual adds README.md, the manual, the alert rules and the documents that they link to. They are not compressed, so that
// the links work.
func (r release) addManual() error {
	queue := []string{"README.md", "docs/prometheus-alerts.yaml"}
	for _, pattern := range []string{"docs/*.md", "docs/*/*.md"} {
		paths, err := filepath.Glob(pattern)
		if err != nil {
			return err
		}
		queue = append(queue, paths...)
	}

	for i := 0; i < len(queue); i++ {
		content, err := os.ReadFile(queue[i])
		if errors.Is(err, fs.ErrNotExist) { // the tests report this as a failure
			fmt.Fprintln(os.Stderr, "packaging: warning: the manual links to the missing file", queue[i])
			continue
		} else if err != nil {
			return err
		}

		if path.Ext(queue[i]) == ".md" {
			text, targets := relink(queue[i], string(content))
			content = []byte(text)
			for _, target := range targets {
				if !slices.Contains(queue, target) {
					queue = append(queue, target)
				}
			}
		}

		if err := r.root.write(installed(queue[i]), content); err != nil {
			return err
		}
	}

	return nil
}

// installed returns the path in the package of a file of the repository.
func installed(source string) string { return path.Join(docDir, strings.TrimPrefix(source, "docs/")) }

// relink makes the links of a document work in the package, and returns the files that they need. A link to source code
// becomes its text.
func relink(source, text string) (relinked string, targets []string) {
	relinked = markdownLink.ReplaceAllStringFunc(text, func(link string) string {
		m := markdownLink.FindStringSubmatch(link)
		open := m[1]
		label := m[2]
		target := m[3]
		anchor := m[4]
		if target == "" || strings.Contains(target, ":") {
			return link
		}

		target = path.Join(path.Dir(source), target)
		if path.Ext(target) != ".md" && !strings.HasPrefix(target, "docs/") {
			return label
		}

		targets = append(targets, target)
		relative, _ := filepath.Rel(path.Dir(installed(source)), installed(target)) // both are relative to the root
		return open + label + "](" + relative + anchor + ")"
	})

	return relinked, targets
}
