package slotpages

import (
	"cmp"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// A nodeForecast is a forecast as a page shows it.
type nodeForecast struct {
	coverage.Forecast
	Mark words.Mark
}

// KeysOf names the keys of a slot that no node can use during the restart.
func (nodeForecast) KeysOf(s coverage.SlotForecast) string { return situation.TheKeys(s.Unusable) }

// newForecasts returns, for a page of nodes, what a restart of each would need.
func newForecasts(v *situation.Situation, r listing.Request) listing.List[nodeForecast] {
	var rows []nodeForecast
	for _, f := range v.Forecasts() {
		rows = append(rows, nodeForecast{f, forecastMark(f)})
	}
	return listing.New(r, rows, base.SlotRows, []listing.Column[nodeForecast]{
		{Title: "Node", Key: "node", Compare: func(a, b nodeForecast) int { return cmp.Compare(a.Node, b.Node) }},
		{Title: "If it restarts now", Key: "forecast", Compare: func(a, b nodeForecast) int { return cmp.Compare(a.Mark.Word, b.Mark.Word) }},
		{Title: "Slots that stay closed", Class: "extra"}, {Title: "Applications that stop", Class: "extra"},
	}...)
}

// forecastMark is a forecast in a word.
func forecastMark(f coverage.Forecast) words.Mark {
	switch {
	case f.Waits != "" || len(f.Stopped()) > 0:
		return words.Mark{Tone: words.Bad, Icon: "alert", Word: "Needs a person"}
	case f.UnusableKeys() > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Keys become unusable"}
	case len(f.Closed()) > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Slots stay closed"}
	case f.Doubt != "":
		return words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Not certain"}
	}
	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Recovers automatically"}
}
