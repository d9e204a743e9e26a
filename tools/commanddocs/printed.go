// Package commanddocs keeps the manual in step with the command tree of a program. It checks the commands that pages print, and
// writes the reference of all commands. The trees are in main packages, so the tests of each program call it.
package commanddocs

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Check returns the number of calls of root in README.md and the pages under docs, and an error for each one that names a
// command or flag that does not exist, or a command by another name than help lists.
func Check(repository fs.FS, root *cobra.Command) (count int, problems []error) {
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch inDocs := strings.HasPrefix(name+"/", "docs/"); {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && !inDocs:
			return fs.SkipDir
		case path.Ext(name) != ".md" || (!inDocs && name != "README.md"):
			return nil
		}

		page, err := fs.ReadFile(repository, name)
		for _, s := range snippets(string(page)) {
			for _, words := range calls(root, s.text) {
				count++
				if err := resolve(root, words); err != nil {
					problems = append(problems, fmt.Errorf("%s:%d: %w", name, s.line, err))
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

// A snippet is a line of a code block, or code or a quotation in a sentence.
type snippet struct {
	line int
	text string
}

var (
	inline = regexp.MustCompile("`([^`]+)`|\"([^\"`]+)\"")
	quoted = regexp.MustCompile(`"([^"]+)"`)
)

func snippets(page string) (list []snippet) {
	fenced := false
	continued := false
	for i, line := range strings.Split(page, "\n") {
		within := inline
		text, continues := strings.CutSuffix(line, `\`)
		switch {
		case strings.HasPrefix(strings.TrimSpace(line), "```"):
			fenced = !fenced
			continued = false
			continue
		case continued:
			list[len(list)-1].text += text
			continued = continues
			continue
		case fenced:
			within = quoted
			continued = continues
		}

		for _, m := range within.FindAllStringSubmatch(line, -1) {
			list = append(list, snippet{i + 1, strings.Join(m[1:], "")})
		}

		if fenced {
			list = append(list, snippet{i + 1, strings.TrimSuffix(line, `\`)})
		}
	}

	return list
}

var (
	shellWord = regexp.MustCompile(`\$\(|[|;&()<>]|(?:"[^"]*"|'[^']*'|[^\s|;&()<>])+`)

	// A command follows an operator, a prompt, a variable or a word that runs one. Elsewhere, its name is that of a user or a unit.
	beforeCommand = regexp.MustCompile(`^(\$\(|[|;&(!#]|--|\S*\$|\w+=.*|sudo|exec|time|if|then|else|do|while|until)$`)
	afterCommand  = regexp.MustCompile(`^([|;&()<>]|\$\(|#.*|--)$`)

	// placeholder matches what stands for any command or flag.
	placeholder = regexp.MustCompile(`^[A-Z$\[{]|\.\.\.|…`)
)

// calls returns the arguments of each call of root in a line of shell.
func calls(root *cobra.Command, line string) (list [][]string) {
	words := shellWord.FindAllString(line, -1)
	for i, word := range words {
		if word != root.Name() && !strings.HasSuffix(word, "bin/"+root.Name()) {
			continue
		}
		args := words[i+1:]
		if end := slices.IndexFunc(args, afterCommand.MatchString); end >= 0 {
			args = args[:end]
		}
		// The name is a call if it stands where a command can, or if one of its subcommands follows.
		if len(args) > 0 && (i == 0 || beforeCommand.MatchString(words[i-1]) || below(root, args[0]) != nil) {
			list = append(list, args)
		}
	}

	return list
}

func below(c *cobra.Command, name string) *cobra.Command {
	for _, sub := range c.Commands() {
		if sub.Name() == name || sub.HasAlias(name) {
			return sub
		}
	}
	return nil
}

// resolve checks the names of commands and flags. Arguments may be missing, because sentences name commands without them.
func resolve(c *cobra.Command, words []string) error {
	for i := 0; i < len(words); i++ {
		switch word := words[i]; {
		case len(word) > 1 && word[0] == '-':
			c.InitDefaultHelpFlag()
			c.InitDefaultVersionFlag()
			name, _, hasValue := strings.Cut(word, "=")
			f := c.Flag(strings.TrimPrefix(name, "--"))
			if len(name) == 2 {
				f = c.Flags().ShorthandLookup(name[1:])
			}
			if f == nil {
				return fmt.Errorf("%q has no flag %s", c.CommandPath(), name)
			}
			if !hasValue && f.NoOptDefVal == "" && i+1 < len(words) && !strings.HasPrefix(words[i+1], "--") {
				i++
			}
		case !c.HasSubCommands() || strings.Contains(c.Use, " "): // an argument
		case below(c, word) != nil:
			c = below(c, word)
			if c.Hidden || c.Name() != word {
				return fmt.Errorf("help does not list %q", c.Parent().CommandPath()+" "+word)
			}
		case placeholder.MatchString(word):
			return nil
		default:
			return fmt.Errorf("%q has no command %q", c.CommandPath(), word)
		}
	}

	return nil
}
