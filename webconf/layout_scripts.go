package webconf

import (
	"cmp"
	"slices"
	"strings"
)

// consoleScript adds live updates, copy buttons and "select all".
const consoleScript = "console.js"

// Content security policies. policy allows no script at all; scriptPolicy is for the pages that talk to an authenticator or read a key
// file, and callPolicy for those with consoleScript. No page with a script has a field for a code or an account's password.
const (
	policy       = "default-src 'none'; style-src 'self'; img-src 'self'; font-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
	scriptPolicy = policy + "; script-src 'self'"
	callPolicy   = scriptPolicy + "; connect-src 'self'"
)

func policyOf(scripts []string) string {
	switch {
	case slices.Contains(scripts, consoleScript), slices.Contains(scripts, uploadScript):
		return callPolicy
	case len(scripts) > 0:
		return scriptPolicy
	}
	return policy
}

// chooseScripts gives a page its own script, and consoleScript unless it takes a secret. That is read from the rendered page, so a new
// form cannot forget to declare it.
func (f *renderedPage) chooseScripts() {
	if f.Script != "" {
		f.Scripts = []string{f.Script}
	}
	if f.Account == "" || f.takesSecret() || f.Script != "" && f.Script != uploadScript {
		return
	}
	f.Scripts = append(f.Scripts, consoleScript)
	if f.Live {
		f.Poll = cmp.Or(f.Refresh, pollSeconds)
	}
}

// takesSecret reports whether the page has a field for a password or a code. User input cannot match, because its quotes are escaped.
func (f *renderedPage) takesSecret() bool {
	html := string(f.Lead + f.Actions + f.Content)
	return strings.Contains(html, `type="password"`) || strings.Contains(html, `name="code"`)
}
