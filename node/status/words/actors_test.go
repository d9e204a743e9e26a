package words

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

func TestFirstStartIsNotTheCommandLine(t *testing.T) {
	long := strings.Repeat("a", 30)
	for want, actor := range map[string]model.Actor{
		"first start (WebConf)":                  acts.FirstStart(),
		"anna and bert at first start (WebConf)": acts.FirstStart("anna", "bert"),
		"2 accounts at first start (WebConf)":    acts.FirstStart(long+"1", long+"2"),
		"root (command line)":                    model.By("console/root"),
	} {
		if got := ByWord(actor.String()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
