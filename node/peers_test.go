package node

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/base/acts"
)

// TestAnswerOfStartingNode reads what a node says that is just starting. People are told that, and not what a reader of JSON
// makes of it.
func TestAnswerOfStartingNode(t *testing.T) {
	t.Parallel()
	resp := &http.Response{Status: "503 Service Unavailable", Body: io.NopCloser(strings.NewReader("this node is starting\n"))}
	var a certifyAnswer
	err := readAnswer(resp, "node2", acts.MaxQuestion, &a)
	if err == nil || !strings.Contains(err.Error(), "node node2 answers 503 Service Unavailable") {
		t.Errorf("told: %v", err)
	}
}
