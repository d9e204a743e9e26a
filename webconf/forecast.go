package webconf

import (
	"cmp"

	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/custody"
)

// A nodeForecast is a forecast as a page shows it.
type nodeForecast struct {
	coverage.Forecast
	Mark words.Mark
}

func newRestartView(v *situation.Situation, r listing.Request) listing.List[nodeForecast] {
	var rows []nodeForecast
	for _, f := range v.Forecasts() {
		rows = append(rows, nodeForecast{f, forecastMark(f)})
	}
	return listing.New(r, rows, slotRows, []listing.Column[nodeForecast]{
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
	case len(f.Closed()) > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Slots stay closed"}
	case f.Doubt != "":
		return words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Not certain"}
	}
	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Recovers automatically"}
}

func restartPage(c *call, r listing.Request) error {
	return c.show(page{Name: "restart", Title: "Restart forecast", Nav: "/restart", Live: true, Data: newRestartView(c.glance(), r)})
}

func newCustodyView(v *situation.Situation, r listing.Request) listing.List[custody.HeldCode] {
	return listing.New(r, custody.CustodyMap(v.State), slotRows, []listing.Column[custody.HeldCode]{
		{Title: "Slot", Key: "slot", Compare: func(a, b custody.HeldCode) int { return cmp.Compare(a.Slot, b.Slot) }},
		{Title: "Node", Key: "node", Compare: func(a, b custody.HeldCode) int { return cmp.Compare(a.Node, b.Node) }},
		{Title: "Who holds the authentication code"},
		{Title: "Last changed", Class: "extra", Key: "set", Compare: func(a, b custody.HeldCode) int { return a.CodeSince.Compare(b.CodeSince) }},
		{Title: "Next replacement", Class: "extra"},
		{Title: "Last activated", Class: "extra", Key: "activated", Compare: func(a, b custody.HeldCode) int { return a.Opened.Compare(b.Opened) }},
	}...)
}

func custodyPage(c *call, r listing.Request) error {
	return c.show(page{Name: "custody", Title: "Code holders", Nav: "/custody", Live: true, Data: newCustodyView(c.glance(), r)})
}
