package base

import (
	"cmp"
	"slices"
	"strings"
)

// ConsoleScript adds live updates, copy buttons and "select all".
const ConsoleScript = "console.js"

// Content security policies. policy allows no script at all; ScriptPolicy is for the pages that talk to an authenticator or read a key
// file, and CallPolicy for those with ConsoleScript. No page with a script has a field for a code or an account's password.
// Content security policies: without scripts, with scripts, and with scripts that may call this node.
const (
	NoScriptPolicy = "default-src 'none'; style-src 'self'; img-src 'self'; font-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
	ScriptPolicy   = NoScriptPolicy + "; script-src 'self'"
	CallPolicy     = ScriptPolicy + "; connect-src 'self'"
)

// PolicyOf returns the content security policy of a page with these scripts.
func PolicyOf(scripts []string) string {
	switch {
	case slices.Contains(scripts, ConsoleScript), slices.Contains(scripts, UploadScript):
		return CallPolicy
	case len(scripts) > 0:
		return ScriptPolicy
	}
	return NoScriptPolicy
}

// chooseScripts gives a page its own script, and ConsoleScript unless it takes a secret. That is read from the rendered page, so a new
// form cannot forget to declare it.
func (f *RenderedPage) chooseScripts() {
	if f.Script != "" {
		f.Scripts = []string{f.Script}
	}
	if f.Account == "" || f.takesSecret() || (f.Script != "" && f.Script != UploadScript) {
		return
	}
	f.Scripts = append(f.Scripts, ConsoleScript)
	if f.Live {
		f.Poll = cmp.Or(f.Refresh, PollSeconds)
	}
}

// takesSecret reports whether the page has a field for a password or a code. User input cannot match, because its quotes are escaped.
func (f *RenderedPage) takesSecret() bool {
	html := string(f.Lead + f.Actions + f.Content)
	return strings.Contains(html, `type="password"`) || strings.Contains(html, `name="code"`)
}

// Scripts of single pages that the layout treats specially.
const (
	UploadScript    = "upload.js"
	ImportKeyScript = "importkey.js"
)
