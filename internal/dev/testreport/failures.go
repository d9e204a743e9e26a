package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The limits for one failed test. Often only the end of a long output is kept, so the summary has to stay short.
const (
	mostMessages  = 6 // half from the beginning, half from the end
	mostContinued = 2 // further lines of one message
	mostLogged    = 3 // lines of daemons' logs
	longestLine   = 600
)

var (
	// messageStart also matches what a test has merely logged: "go test" does not mark errors.
	messageStart = regexp.MustCompile(`^(\s+\S+\.go:\d+: |panic: |fatal error: |SIG[A-Z]+: |ThreadSanitizer: |WARNING: DATA RACE|\s+did not end)`)
	logRecord    = regexp.MustCompile(`\blevel=[A-Z]+ msg=`)
	onlyRecord   = regexp.MustCompile(`^\S+\.go:\d+: (time=\S+ )?level=[A-Z]+ msg=`)
	position     = regexp.MustCompile(`^(\S+\.go):(\d+): `)
	logCall      = regexp.MustCompile(`^\s*[\w.]+\.Logf?\(`)
	reference    = regexp.MustCompile(`\breference ([A-Z2-7]{8})\b`)
)

// logHeading introduces the log of a daemon in the tests of cmd/keyferry.
const logHeading = ": the end of the log of "

// failure returns the lines that say why a test failed: its messages, and what daemons logged under the references in them.
func failure(r result, all []result) []string {
	list := messages(r.output)
	if len(list) > mostMessages {
		rest := slices.DeleteFunc(slices.Clone(list), func(m []string) bool { return logged(r.dir(), m[0]) })
		if len(rest) > 0 {
			list = rest
		}
	}
	if len(list) > mostMessages {
		list = slices.Concat(list[:mostMessages/2], [][]string{{"…"}}, list[len(list)-mostMessages/2:])
	}
	lines := slices.Concat(list...)
	lines = append(lines, referenced(lines, r.Package, all)...)
	for i, line := range lines {
		if len(line) > longestLine {
			lines[i] = strings.ToValidUTF8(line[:longestLine], "") + "…"
		}
	}
	return lines
}

// logged reports whether a message is known not to be an error: it is a log record, or its line in the source calls Log.
func logged(dir, message string) bool {
	if onlyRecord.MatchString(message) {
		return true
	}
	at := position.FindStringSubmatch(message)
	if at == nil {
		return false
	}
	source, _ := os.ReadFile(filepath.Join(dir, at[1])) // not there if the file belongs to another package
	lines := strings.Split(string(source), "\n")
	n, _ := strconv.Atoi(at[2])
	return n >= 1 && n <= len(lines) && logCall.MatchString(lines[n-1])
}

// messages splits the output of a test into messages, and leaves out the logs of daemons.
func messages(output []string) (list [][]string) {
	open := false // the last message may continue
	for line := range strings.Lines(strings.Join(output, "")) {
		text := strings.TrimSpace(line)
		switch {
		case messageStart.MatchString(line):
			if open = !strings.Contains(line, logHeading); open {
				list = append(list, []string{text})
			}
		case logRecord.MatchString(line), !strings.HasPrefix(line, "        "):
			open = false
		case open && text != "" && len(list[len(list)-1]) <= mostContinued:
			list[len(list)-1] = append(list[len(list)-1], "  "+text)
		}
	}
	return list
}

// referenced finds the errors that were logged under the references in some lines. It searches all tests of the package,
// because the logs of shared daemons are in the output of a parent test.
func referenced(lines []string, pkg string, all []result) (found []string) {
	for _, m := range reference.FindAllStringSubmatch(strings.Join(lines, "\n"), mostLogged) {
		for _, r := range all {
			if r.Package != pkg {
				continue
			}
			for line := range strings.Lines(strings.Join(r.output, "")) {
				if line = strings.TrimSpace(line); strings.Contains(line, "level=ERROR") && strings.Contains(line, "reference="+m[1]) && !slices.Contains(found, line) {
					found = append(found, line)
				}
			}
		}
	}
	return found
}
