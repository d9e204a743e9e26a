package audit

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// SyslogFacilities are the facilities that can be configured, by their names in RFC 5424, section 6.2.1.
var SyslogFacilities = map[string]uint8{
	"user": 1, "daemon": 3, "auth": 4, "authpriv": 10, "audit": 13,
	"local0": 16, "local1": 17, "local2": 18, "local3": 19, "local4": 20, "local5": 21, "local6": 22, "local7": 23,
}

// DefaultFacility is for "security/authorization messages" (RFC 5424, table 1).
const DefaultFacility = "authpriv"

// Severities (RFC 5424, table 2).
const (
	severityAlert   = 1 // action must be taken immediately
	severityError   = 3
	severityWarning = 4
	severityInfo    = 6
)

// syslogElement names the structured data. 32473 is the enterprise number for documentation (RFC 5612):
// Keyferry has none of its own.
const syslogElement = "keyferry@32473"

func severityOf(e model.Entry) uint8 {
	switch {
	case e.Alert != "":
		return severityAlert
	case e.Result == model.Failed:
		return severityError
	case e.Result == model.Refused:
		return severityWarning
	}
	return severityInfo
}

// syslogEscaper escapes the value of a parameter (RFC 5424, section 6.3.3).
var syslogEscaper = strings.NewReplacer(`"`, `\"`, `\`, `\\`, `]`, `\]`)

// syslogMessage formats an entry as in RFC 5424.
func syslogMessage(e model.Entry, clusterID string, facility uint8) string {
	at := e.Time.UTC().Format("2006-01-02T15:04:05.999999Z") // as exact as the format can be
	kind := e.Act[:min(len(e.Act), 32)]                      // MSGID has 32 characters
	text := fmt.Sprintf("%s%s: %s %s %s", e.Actor, e.Actor.Via(), e.Act, e.Object, e.Result)
	if e.Detail != "" {
		text += ": " + e.Detail
	}
	if slices.ContainsFunc([]byte(text), func(b byte) bool { return b > 127 }) {
		text = "\ufeff" + text // which says that it is UTF-8 (section 6.4)
	}
	data := map[string]string{
		"cluster": clusterID, "seq": strconv.FormatUint(e.Seq, 10), "hash": e.Hash, "actorKind": e.Actor.Kind, "actor": e.Actor.Name, "apiToken": e.Actor.Token,
		"act": e.Act, "object": e.Object, "result": e.Result, "detail": e.Detail, "reason": e.Reason, "values": e.Values, "actID": e.ActID, "alert": e.Alert,
		"slots": strings.Join(e.Slots.Items(), "\t"), "keys": strings.Join(e.Keys.Items(), " "), "related": e.Related,
	}
	if e.Scoped {
		data["scoped"] = "true"
	}
	element := syslogElement
	for _, name := range slices.Sorted(maps.Keys(data)) {
		if data[name] != "" {
			element += " " + name + `="` + syslogEscaper.Replace(data[name]) + `"`
		}
	}
	return fmt.Sprintf("<%d>1 %s %s keyferry - %s [%s] %s", facility*8+severityOf(e), at, e.Node, kind, element, text)
}

// syslogFrame prefixes a message with its length in octets (RFC 5425, section 4.3).
func syslogFrame(message string) []byte {
	return fmt.Appendf(nil, "%d %s", len(message), message)
}
