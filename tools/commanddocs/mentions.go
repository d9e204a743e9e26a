package commanddocs

import (
	"fmt"
	"go/scanner"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// unread matches what users do not read, and the changelog, which speaks of earlier names.
var unread = regexp.MustCompile(`^(\.[^/]+|bin|dist|demo|bench|tools|assets/vendor|CHANGELOG\.md)$|(test|testdata)$|_test\.go$`)

// signedContext matches the labels of what is signed or hashed, such as "keyferry domain/1 check".
var signedContext = regexp.MustCompile(`^\w+ [a-z ]+(/| v)\d`)

// CheckMentions returns how often messages, help texts, templates and pages name a command of root, and an error for each one that
// help does not list under that name. Unlike Check, it also finds a command that is quoted without the name of the program.
func CheckMentions(repository fs.FS, root *cobra.Command) (count int, problems []error) {
	mention := regexp.MustCompile("(?m)(?:(?:^ *|<code>|[\"`>(]|  )(" + root.Name() + "\\s)|[\"`]|<code>)([a-z][a-z-]*(?:\\s[a-z][a-z-]*)*)")
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && unread.MatchString(name):
			return fs.SkipDir
		case !entry.Type().IsRegular() || unread.MatchString(name):
			return nil
		}

		texts, err := textsOf(repository, name)
		for _, s := range texts {
			if signedContext.MatchString(s.text) {
				continue
			}
			for _, m := range mention.FindAllStringSubmatch(s.text, -1) {
				named, listed := nameOf(root, strings.Fields(m[2]), m[1] != "")
				if named != "" {
					count++
				}
				if !listed {
					problems = append(problems, fmt.Errorf("%s:%d: help does not list %q", name, s.line, named))
				}
			}
		}
		return err
	})
	if err != nil {
		problems = append(problems, err)
	}
	return count, problems
}

// nameOf returns the first words, as far as they name a command, and whether help lists it so. Without the name of the program before
// them, single words and aliases are ordinary English.
func nameOf(c *cobra.Command, words []string, certain bool) (named string, listed bool) {
	listed = true
	n := 0
	for ; n < len(words) && !strings.Contains(c.Use, " "); n++ {
		sub := below(c, words[n])
		if sub == nil || (!certain && sub.Name() != words[n]) {
			break
		}
		c = sub
		listed = listed && !c.Hidden && c.Name() == words[n]
	}

	if !certain && n < 2 {
		return "", true
	}
	return strings.Join(words[:n], " "), listed
}

// textsOf returns the strings of a Go file, and the lines of a template or a page.
func textsOf(repository fs.FS, name string) (list []snippet, _ error) {
	isPage := name == "README.md" || (strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md")
	if path.Ext(name) != ".go" && path.Ext(name) != ".html" && !isPage {
		return nil, nil
	}

	content, err := fs.ReadFile(repository, name)
	if path.Ext(name) == ".go" {
		return goStrings(content), err
	}

	for i, line := range strings.Split(string(content), "\n") {
		list = append(list, snippet{i + 1, line})
	}
	return list, err
}

func goStrings(source []byte) (list []snippet) {
	file := token.NewFileSet().AddFile("", -1, len(source))
	var s scanner.Scanner
	s.Init(file, source, nil, 0)
	for {
		at, kind, literal := s.Scan()
		if kind == token.EOF {
			return list
		}
		if text, err := strconv.Unquote(literal); kind == token.STRING && err == nil {
			list = append(list, snippet{file.Line(at), text})
		}
	}
}
