package webconf

import (
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

type restartView struct {
	Node  string
	Nodes []nodeForecast
}

// A nodeForecast is a forecast as a page shows it.
type nodeForecast struct {
	coverage.Forecast
	Mark words.Mark
	Here bool
}

func newRestartView(v *situation.Situation) restartView {
	r := restartView{Node: v.Node}
	for _, f := range v.Forecasts() {
		r.Nodes = append(r.Nodes, nodeForecast{f, forecastMark(f), f.Node == v.Node})
	}
	return r
}

// forecastMark is a forecast in a word.
func forecastMark(f coverage.Forecast) words.Mark {
	switch {
	case f.Waits != "" || len(f.Stopped()) > 0:
		return words.Mark{Tone: "bad", Icon: "alert", Word: "Manual action needed"}
	case len(f.Closed()) > 0:
		return words.Mark{Tone: "warn", Icon: "warn", Word: "Slots stay closed"}
	case f.Doubt != "":
		return words.Mark{Tone: "mute", Icon: "unknown", Word: "Not certain"}
	}
	return words.Mark{Tone: "ok", Icon: "ok", Word: "Recovers automatically"}
}

func opensMark(opens bool) words.Mark {
	if opens {
		return words.Mark{Tone: "ok", Icon: "ok", Word: "Opens automatically"}
	}
	return words.Mark{Tone: "warn", Icon: "wait", Word: "Stays closed"}
}

func stopsMark(stops bool) words.Mark {
	if stops {
		return words.Mark{Tone: "bad", Icon: "bad", Word: "Stops"}
	}
	return words.Mark{Tone: "ok", Icon: "ok", Word: "Runs again"}
}

func restartPage(c *call) error {
	return c.show(page{Name: "restart", Title: "Restart forecast", Nav: "/restart", Data: newRestartView(c.look())})
}

type custodyView struct {
	Seats []custody.HeldCode
	Nodes []custodyNode
}

type custodyNode struct{ Name, URL, Protector string }

func newCustodyView(v *situation.Situation) custodyView {
	c := custodyView{Seats: custody.CustodyMap(v.State)}
	for _, name := range v.Names() {
		n := v.State.Nodes[name]
		c.Nodes = append(c.Nodes, custodyNode{name, n.WebURL + "/protection", protectorWord(n.Protector)})
	}
	return c
}

func custodyPage(c *call) error {
	return c.show(page{Name: "custody", Title: "Who holds which code", Nav: "/custody", Data: newCustodyView(c.look())})
}
