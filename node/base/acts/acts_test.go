package acts_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

func newUsers(t *testing.T, h *acts.Host, names ...string) {
	t.Helper()
	for _, name := range names {
		put := &commands.PutAccount{Name: name, Roles: []model.RoleGrant{{Role: model.CryptoUser}}, New: true,
			Hash: "$argon2id$v=19$m=65536,t=3,p=1$c2FsdHNhbHQ$aGFzaGhhc2hoYXNoaGFzaA"}
		if _, err := h.Cluster.Apply(t.Context(), put, nodetest.Console); err != nil {
			t.Fatal(err)
		}
	}
}

// TestActsAreRecordedAsTheyWere takes a person's account away, and makes a policy, between an act and its
// record: the trail says what was done, under the name of who did it.
func TestActsAreRecordedAsTheyWere(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	nodetest.Run(t, h.Acts.Flush)
	newUsers(t, h, "carl")
	put := func(disabled bool) error {
		_, err := h.Cluster.Apply(t.Context(), &commands.PutAccount{Name: "carl", Roles: []model.RoleGrant{{Role: model.CryptoUser}},
			Disabled: disabled}, nodetest.Console)
		return err
	}

	carl := acts.Act{Caller: callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "carl"}), Permission: model.MayActivate,
		Name: "slot.activate", Object: "slot/demo"}
	recorded := func(id, alert string, began, ended model.Entry) {
		t.Helper()
		if began.ActID == "" || began.ActID != ended.ActID || (id != "" && began.ActID != id) || began.Actor != carl.Caller.Actor ||
			ended.Actor != carl.Caller.Actor ||
			began.Result != model.Started || ended.Result != model.Done || began.Alert != alert || ended.Alert != "" {
			t.Errorf("recorded as\n%+v\n%+v", began, ended)
		}
		if len(h.State().Acts) != 0 || len(h.State().Approvals) != 0 {
			t.Errorf("left: acts %v, approvals %v", h.State().Acts, h.State().Approvals)
		}
	}

	offline := func(a acts.Act, id string) {
		t.Helper()
		if err := h.Acts.Offline(a, &commands.EndAct{ID: id, Result: model.Done}); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "act "+id+" is in the trail", func() bool {
			last := h.State().Audit[len(h.State().Audit)-1]
			return last.ActID == id && last.Result != model.Started
		})
	}

	last := func() (began, ended model.Entry) {
		trail := h.State().Audit
		return trail[len(trail)-2], trail[len(trail)-1]
	}

	// He is disabled while it runs.
	if err := h.Acts.Do(t.Context(), carl, func() error { return put(true) }); err != nil {
		t.Fatal(err)
	}
	trail := h.State().Audit
	recorded("", "", trail[len(trail)-3], trail[len(trail)-1])

	// He was disabled by the majority while this node was alone.
	offline(carl, "act-alone")
	began, ended := last()
	recorded("act-alone", model.AlertDenied, began, ended)
	if err := h.Acts.Do(t.Context(), carl, func() error { return nil }); !errors.Is(err, model.Denied) {
		t.Errorf("and now: %v", err)
	}

	// The majority made a policy meanwhile.
	if err := put(false); err != nil {
		t.Fatal(err)
	}
	newUsers(t, h, "dora")
	if _, err := h.Cluster.Apply(t.Context(), &commands.SetPolicy{Act: "slot.rotate", Needs: 1, Role: model.CryptoUser}, nodetest.Console); err != nil {
		t.Fatal(err)
	}
	carl.Name = "slot.rotate"
	offline(carl, "act-policy")
	began, ended = last()
	recorded("act-policy", "", began, ended)

	// The node was killed between the two records, while it was alone.
	if err := h.Acts.CutOff(carl, "act-killed"); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "act-killed has ended", func() bool {
		_, ended = last()
		return ended.ActID == "act-killed" && ended.Result == model.Failed && strings.Contains(ended.Detail, "the node stopped")
	})
}

// TestInterruptedActs starts a node again that was in the middle of several acts. The trail tells of each how it ended.
func TestInterruptedActs(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	begin := func(id string) {
		t.Helper()
		open := acts.Act{Caller: nodetest.Console, Permission: model.MayActivate, Name: "slot.activate", Object: "slot/" + id}
		if _, err := h.Cluster.Apply(t.Context(), open.Begin(id), nodetest.Console); err != nil {
			t.Fatal(err)
		}
	}

	begin("cut-off")
	begin("done")
	again := acts.NewHost(*h).Acts
	var ran string
	if err := again.Do(t.Context(), acts.Act{Caller: nodetest.Console, Permission: model.MayActivate, Name: "slot.activate", Object: "slot/now"}, func() error {
		// Its end waits since the cluster was away, and the clock of the leader is behind that of this node.
		if err := h.Acts.LateEnd(nodetest.Console.Actor, &commands.EndAct{ID: "done", Result: model.Done}); err != nil {
			return err
		}
		err := again.FlushOnce(t.Context())
		for id := range h.State().Acts {
			ran += id
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}

	if ran == "" {
		t.Error("an act that is under way was ended")
	}

	results := map[string]string{}
	for _, e := range h.State().Audit {
		results[e.Object] = e.Result
	}

	if results["slot/cut-off"] != model.Failed || results["slot/done"] != model.Done || results["slot/now"] != model.Done {
		t.Errorf("the trail says: %v", results)
	}
}

func TestClaimsOnSlowNode(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	slow := *h

	slow.Cluster = nodetest.Late(h.Cluster)
	claims := keyforms.NameClaims("web", nil)
	for _, act := range []acts.Act{{Claims: claims}, {Reserves: claims}} {
		act.Caller = nodetest.Console
		act.Permission = model.MayManageKeys
		act.Name = "key.create"
		act.Object = "slot/demo"
		err := acts.NewHost(slow).Acts.Do(t.Context(), act, func() error { return errors.New("it has run") })
		if !errors.Is(err, model.Changed) || !acts.IsRefusal(err) || len(h.State().Acts) != 0 {
			t.Errorf("error %v; still open: %v", err, h.State().Acts)
		}
	}
}

// TestActOnSlowNode begins an act on a node that is behind. The record is made, so the act is done, and ends.
func TestActOnSlowNode(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	slow := *h
	slow.Cluster = nodetest.Late(h.Cluster)
	done := false
	err := acts.NewHost(slow).Acts.Do(t.Context(), acts.Act{Caller: nodetest.Console, Permission: model.MayActivate, Name: "slot.activate", Object: "slot/demo"},
		func() error { done = true; return nil })
	if err != nil || !done || len(h.State().Acts) != 0 {
		t.Errorf("done: %v, %v; still open: %v", done, err, h.State().Acts)
	}
}

// The record of an act has room for the beginning of a long text only; an approval is of all of it.
func TestLongActsDiffer(t *testing.T) {
	long := strings.Repeat("k", 600)
	hash := func(detail string) string { return acts.Act{Detail: detail}.Begin("act-1").Digest }
	if hash("short") != "" {
		t.Error("a short text has a digest, which says nothing")
	}
	if a, b := hash(long+"a"), hash(long+"b"); a == b || len(a) != 64 {
		t.Errorf("the end of a long text makes no difference: %s, %s", a, b)
	}
	if hash("2 of anna\x00") == hash("2 of anna\x01") {
		t.Error("what cannot be printed makes no difference")
	}
}

type leaderless struct{ acts.Replica }

func (leaderless) Apply(context.Context, commands.Command, callers.Caller) (uint64, error) {
	return 0, &model.Error{Code: model.NoLeader, Message: "no leader answers"}
}

func TestNothingDoneIsSaidOnce(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	h.Cluster = leaderless{h.Cluster}
	err := h.Acts.Do(t.Context(), acts.Act{Caller: nodetest.Console, Permission: model.MayActivate, Name: "slot.activate", Object: "slot/demo"}, nil)
	if !errors.Is(err, model.NoLeader) || err.Error() != "nothing was done: no leader answers" {
		t.Error(err)
	}
}
