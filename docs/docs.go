// Package docs embeds the manual, so that the console can show it without a network. It is here and not under internal,
// because a package can embed only files below its own directory.
package docs

import "embed"

// Files holds the pages of the manual, their pictures, and the examples that they link to. The texts for contributors,
// design.md and writes.md, are left out, so they are not in the console, its search or the website.
//
//go:embed concepts guides reference images api index.md tutorial.md settings.md limits.md prometheus-alerts.yaml grafana-dashboard.json
var Files embed.FS
