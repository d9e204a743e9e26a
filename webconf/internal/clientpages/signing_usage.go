package clientpages

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A UsageView is the use of keys by clients in the last day. The template "usage" draws it.
type UsageView struct {
	Title   string
	Charts  []chart
	Hours   []usageHour // oldest first
	Missing []string    // nodes whose counts are not known for some hour
	Others  bool        // there were other operations than signatures

	signatures int
}

// A chart has one bar for each hour. Its lengths are percentages, so that it fits any width.
type chart struct {
	Title, Class string
	Figure       string // for the whole day
	Top          string // the value of the highest bar; empty if there is none
	Bars, Gaps   []bar  // a gap marks hours with missing counts
}

type bar struct{ X, Y, Width, Height, Text string }

// A usageHour words the usage of an hour, or of the whole day.
type usageHour struct{ signing.HourOfUse }

const notKnown = "not known"

// count words a number. With missing counts it is a lower bound, and zero says nothing.
func (h usageHour) count(n int) string {
	switch {
	case len(h.Missing) == 0:
		return thousands(n)
	case n == 0:
		return notKnown
	}
	return "at least " + thousands(n)
}

func (h usageHour) latency(d time.Duration) string {
	switch {
	case h.Signatures+h.Others > 0:
		return latencyWords(d)
	case len(h.Missing) > 0:
		return notKnown
	}
	return "no use"
}

func (h usageHour) SignatureWords() string { return h.count(h.Signatures) }
func (h usageHour) OtherWords() string     { return h.count(h.Others) }
func (h usageHour) ErrorWords() string     { return h.count(h.Errors) }
func (h usageHour) MeanWords() string      { return h.latency(h.Mean()) }
func (h usageHour) SlowestWords() string   { return h.latency(h.Slowest) }

func thousands(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", thousands(n/1000), n%1000)
}

func latencyWords(d time.Duration) string {
	switch ms := d.Seconds() * 1000; {
	case ms < 10:
		return fmt.Sprintf("%.1f ms", max(ms, 0.1))
	case ms < 1000:
		return fmt.Sprintf("%.0f ms", ms)
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

// AllUsage returns the usage of all clients that the user sees, or nil if there are none.
func AllUsage(c *base.Call) *UsageView {
	clients := slices.Collect(maps.Values(c.Member.State().Clients))
	if len(clients) == 0 {
		return nil
	}
	return NewUsageView("Use by clients in the last 24 hours", c.Member.Signing.LastDay(clients...))
}

func usageOf(c *base.Call, client model.Client) *UsageView {
	return NewUsageView("Use in the last 24 hours", c.Member.Signing.LastDay(client))
}

// NewUsageView returns the charts and the table of some hours.
func NewUsageView(title string, hours []signing.HourOfUse) *UsageView {
	v := &UsageView{Title: title}
	day := usageHour{}
	for _, h := range hours {
		v.Hours = append(v.Hours, usageHour{h})
		day.Usage, day.Missing = day.Add(h.Usage), union(day.Missing, h.Missing)
	}

	v.Missing = day.Missing
	v.Others = day.Others > 0
	v.signatures = day.Signatures
	draw := func(title, class string, value func(usageHour) int64, text func(usageHour) string) {
		v.Charts = append(v.Charts, newChart(chart{Title: title, Class: class, Figure: text(day)}, v.Hours, value, text))
	}

	draw("Signatures", "info", func(h usageHour) int64 { return int64(h.Signatures) }, usageHour.SignatureWords)
	if v.Others {
		draw("Other operations", "info", func(h usageHour) int64 { return int64(h.Others) }, usageHour.OtherWords)
	}

	draw("Errors", "bad", func(h usageHour) int64 { return int64(h.Errors) }, usageHour.ErrorWords)
	draw("Mean latency", "info", func(h usageHour) int64 { return int64(h.Mean()) }, usageHour.MeanWords)
	return v
}

// newChart adds the bars to c.
func newChart(c chart, hours []usageHour, value func(usageHour) int64, text func(usageHour) string) chart {
	var top int64
	for _, h := range hours {
		if value(h) > top {
			top = value(h)
			c.Top = text(h)
		}
	}

	percent := func(f float64) string { return strconv.FormatFloat(f, 'f', 2, 64) + "%" }
	step := 100 / float64(len(hours))
	for i, h := range hours {
		x := float64(i) * step
		if len(h.Missing) > 0 {
			c.Gaps = append(c.Gaps, bar{percent(x), "0", percent(step), "100%", text(h)})
		}
		if value(h) > 0 {
			height := max(4, 100*float64(value(h))/float64(top)) // one error must show beside thousands
			c.Bars = append(c.Bars, bar{percent(x + step*0.12), percent(100 - height), percent(step * 0.76), percent(height), text(h)})
		}
	}

	return c
}

// Marks returns the times below a chart: its beginning and its middle.
func (v UsageView) Marks() []time.Time {
	return []time.Time{v.Hours[0].Start, v.Hours[len(v.Hours)/2].Start}
}

// Newest returns the hours for the table, newest first.
func (v UsageView) Newest() []usageHour {
	hours := slices.Clone(v.Hours)
	slices.Reverse(hours)
	return hours
}
