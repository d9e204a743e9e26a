package webconf

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestDoubleClickShowsTheTemporaryPassword(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	click := func() reply {
		return b.do(post, "/new-person", strings.NewReader("name=otto&role="+model.Auditor),
			"Content-Type", "application/x-www-form-urlencoded", "Sec-Fetch-Mode", "navigate")
	}

	var first reply
	var sending sync.WaitGroup
	sending.Go(func() { first = click() })
	second := click()
	sending.Wait()
	if temporary(t, first) != temporary(t, second) {
		t.Error("the two clicks show different passwords")
	}

	b.get("/new-person").wants(t, http.StatusOK)
	if again := click(); shownPassword.MatchString(again.body) {
		t.Error("the form of a page that was opened again gets the earlier answer")
	}
}
