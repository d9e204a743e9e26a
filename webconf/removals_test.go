package webconf

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// acceptLoss confirms a review together with the loss that it names.
func (b *browser) acceptLoss(r reply) reply {
	b.t.Helper()
	return b.confirmReview(r, lossOf(b.t, r)...)
}

// lossOf returns the field that accepts the loss in a review.
func lossOf(t testing.TB, r reply) []string {
	t.Helper()
	m := regexp.MustCompile(`name="(accept_loss)" value="(.*?)"`).FindStringSubmatch(r.body)
	if m == nil {
		t.Fatalf("no loss: %s", r.text())
	}
	return m[1:]
}

// postLosing is post for a person who accepts any loss.
func (b *browser) postLosing(path string, fields ...string) reply {
	b.t.Helper()
	r := b.post(path, fields...)
	if r.status == http.StatusConflict {
		return b.acceptLoss(r)
	}
	return r
}

func TestAnAnswerHoldsOnlyForTheKeysThatWereShown(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)
	for _, n := range nodes {
		n.slot(t, "web", model.Manual)
	}

	create := func(label string) {
		key := ecKey(label)
		key.Extractable = false
		before := a.State().Keys["web"]["node2"].List().Len()
		generate(t, nodes[1].application(t, "web"), key)
		eventually(t, "node1 knows "+label, func() bool { return a.State().Keys["web"]["node2"].List().Len() > before })
	}

	create("first")
	const remove = "/slots/web/remove"
	slotReview := b.post(remove, selecting("remove", remove, "node2", "confirm", "yes")...)
	slotReview.wants(t, http.StatusConflict, "web/first")
	create("second")
	b.acceptLoss(slotReview).wants(t, http.StatusConflict, "second")

	nodeReview := b.post("/cluster/remove/node2", "name", "node2")
	nodeReview.wants(t, http.StatusConflict, "web/first", "web/second")
	create("third")
	nodeReview = b.acceptLoss(nodeReview)
	nodeReview.wants(t, http.StatusConflict, "web/third")
	if err := a.Remove(t.Context(), root, "node2"); model.LossID(err) != lossOf(t, nodeReview)[1] {
		t.Fatalf("without the ID: %v", err)
	}
	b.follow(b.acceptLoss(nodeReview)).wants(t, http.StatusOK, "has been removed")
}
