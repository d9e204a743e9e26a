package audit

import (
	"net"
	"regexp"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestHSMEventReachesSyslog follows the beginning and the end of an event from a node's notes to the server.
func TestHSMEventReachesSyslog(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var received []byte
	sink := newSyslogSink(t)
	t.Cleanup(sink.serve(func(_ int, c net.Conn) {
		buf := make([]byte, 4096)
		for {
			n, err := c.Read(buf)
			mu.Lock()
			received = append(received, buf[:n]...)
			mu.Unlock()
			if err != nil {
				return
			}
		}
	}))

	h := nodetest.Host(t)
	y, err := NewSyslog(h, SyslogConfig{Address: sink.address, CAFile: sink.ca, Facility: DefaultFacility})
	if err != nil {
		t.Fatal(err)
	}
	nodetest.Run(t, y.Watch)
	nodetest.Run(t, y.Send)

	for _, c := range []struct{ act, result, message string }{
		{model.NoteTokenGone, model.Failed, `<81>1 \S+ node1 keyferry - hsm\.token-gone \[[^\]]* alert="hsm" [^\]]* object="slot/ca"`}, // authpriv.alert
		{model.NoteTokenWorks, model.Done, `<86>1 \S+ node1 keyferry - hsm\.token-ok \[`},                                              // authpriv.info
	} {
		note := &commands.RecordNote{Actor: h.Self().Actor, Act: c.act, Object: "slot/ca", Result: c.result, Detail: "token 42"}
		if err := h.Apply(t.Context(), note, h.Self()); err != nil {
			t.Fatal(err)
		}

		message := regexp.MustCompile(c.message)
		nodetest.Eventually(t, "the server has "+c.message, func() bool {
			mu.Lock()
			defer mu.Unlock()
			return message.Match(received)
		})
	}
}
