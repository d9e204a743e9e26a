package words

import (
	"regexp"
	"time"
)

var (
	timeElement = regexp.MustCompile(`<time datetime="([^"]+)"[^<]*</time>`)
	utcText     = regexp.MustCompile(`(\d{4}-\d\d-\d\d )?\d\d:\d\d(:\d\d)? UTC`)
)

// InZone rewrites the time elements of a page for a time zone, which each then names. A nil zone is UTC.
func InZone(page []byte, zone *time.Location) []byte {
	if zone == nil {
		return page
	}
	return timeElement.ReplaceAllFunc(page, func(element []byte) []byte {
		t, err := time.Parse(time.RFC3339, string(timeElement.FindSubmatch(element)[1]))
		if err != nil {
			return element
		}
		return utcText.ReplaceAllFunc(element, func(text []byte) []byte {
			parts, layout := utcText.FindSubmatch(text), "15:04"
			if parts[1] != nil {
				layout = "2006-01-02 " + layout
			}
			if parts[2] != nil {
				layout += ":05"
			}
			return t.In(zone).AppendFormat(nil, layout+" MST")
		})
	})
}
