package base

import (
	"cmp"
	"slices"
	"strings"
)

// ConsoleScript adds live updates, copy buttons and "select all".
const ConsoleScript = "console.js"

const (
	// NoScriptPolicy is the content security policy of a page without scripts. ScriptPolicy is for the pages that talk to an authenticator or
	// read a key file, and CallPolicy for those whose scripts call this node. No page with a script has a field for a code or an account's
	// password.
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

// chooseScripts gives a page its own script, and adds ConsoleScript unless the page has a field for a secret. Such fields are found in the
// rendered HTML, so a new form cannot forget to declare them.
func (f *RenderedPage) chooseScripts() {
	if f.Script != "" {
		f.Scripts = []string{f.Script}
	}
	// ConsoleScript is only for logged-in users. Of the pages with a script of their own, only that for uploads gets it too.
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
