// Package docs embeds the manual, so that the console can show it without a network. It is here and not under internal,
// because a package can embed only files below its own directory.
package docs

import "embed"

// Files holds the guides, their pictures, and the reference pages that they link to.
//
//go:embed guides images api settings.md limits.md prometheus-alerts.yaml grafana-dashboard.json
var Files embed.FS
