package glewlwyd

import (
	"path/filepath"
	"testing"
)

const (
	installedPages = "/usr/share/glewlwyd/webapp"
	pageSettings   = "/usr/share/glewlwyd/templates/config.json"
)

// loginFiles are the patterns of what the login page loads.
var loginFiles = []string{"login.*", "favicon.ico", "css/*.css", "js/*.js", "img/*", "fonts/*.woff2", "locales/*/*.json"}

// copyLoginPage copies the page to dir, because the installed one has links to other packages, and takes its settings from /etc.
func copyLoginPage(t testing.TB, dir string) {
	t.Helper()
	for _, pattern := range loginFiles {
		paths, _ := filepath.Glob(filepath.Join(installedPages, pattern)) // the patterns are valid
		for _, path := range paths {
			write(t, filepath.Join(dir, path[len(installedPages):]), read(t, path))
		}
	}
	write(t, filepath.Join(dir, "config.json"), read(t, pageSettings))
}
