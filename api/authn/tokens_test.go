package authn_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// The subtests share one real node, and each uses its own token names.
func TestTokens(t *testing.T) {
	h := nodetest.Host(t)
	ctx := t.Context()
	now := time.Now()
	apply := func(t *testing.T, cmd commands.Command, caller callers.Caller) {
		t.Helper()
		if _, err := h.Cluster.Apply(ctx, cmd, caller); err != nil {
			t.Fatal(err)
		}
	}

	account := func(name, role string) model.Actor {
		apply(t, &commands.PutAccount{Name: name, Roles: []model.RoleGrant{{Role: role}}, New: true,
			Hash: nodetest.PasswordHash}, nodetest.Console)
		return model.Actor{Kind: model.ByAccount, Name: name}
	}

	sofie := account("sofie", model.SecurityOfficer)
	carl := callers.Unreviewed(account("carl", model.CryptoOfficer))
	vera := account("vera", model.Auditor)
	create := func(t *testing.T, owner callers.Caller, name string) (model.Actor, string) {
		t.Helper()
		token, secret, err := authn.CreateToken(ctx, h.Cluster, owner, authn.TokenRequest{Name: name, Roles: h.State().Accounts[owner.Name].Roles}, now)
		if err != nil {
			t.Fatal(err)
		}
		owner.Token = token.ID
		return owner.Actor, secret
	}

	ci, secret := create(t, carl, "ci")

	t.Run("authenticate", func(t *testing.T) {
		expired := now.AddDate(0, 0, authn.DefaultTokenDays+1)
		for _, c := range []struct {
			secret string
			at     time.Time
			want   error
		}{
			{secret, now, nil},
			{secret + "\r\n", now, nil},
			{secret, expired, authn.ErrTokenExpired},
			{secret + "A", expired, authn.ErrTokenUnknown},
			{secret[:len(secret)-1], now, authn.ErrTokenUnknown},
			{"kfs_" + secret[4:], now, authn.ErrSigningToken},
			{secret[4:], now, authn.ErrTokenMalformed},
			{ci.Token, now, authn.ErrTokenMalformed},
			{h.State().Accounts["carl"].APITokens[0].Hash, now, authn.ErrTokenMalformed},
			{"", now, authn.ErrTokenMalformed},
		} {
			var want model.Actor
			if c.want == nil {
				want = ci
			}
			actor, err := authn.Authenticate(h.State(), c.secret, c.at)
			if actor != want || !errors.Is(err, c.want) || strings.Contains(fmt.Sprint(err), secret[4:12]) {
				t.Errorf("Authenticate(%q) = %+v, %v; want %+v, %v", c.secret, actor, err, want, c.want)
			}
		}
	})

	own := h.State().Accounts["carl"].Roles
	t.Run("refusals name the field", func(t *testing.T) {
		for _, c := range []struct {
			field string
			req   authn.TokenRequest
		}{
			{"name", authn.TokenRequest{}},
			{"roles", authn.TokenRequest{Name: "new"}},
			{"name", authn.TokenRequest{Name: "ci", Roles: own}},
			{"name", authn.TokenRequest{Name: "a.b"}},
			{"name", authn.TokenRequest{Name: secret}},
			{"days", authn.TokenRequest{Name: "new", Days: -1}},
			{"days", authn.TokenRequest{Name: "new", Days: authn.MaxTokenDays + 1}},
			{"roles", authn.TokenRequest{Name: "new", Roles: []model.RoleGrant{{Role: "root"}}}},
			{"roles", authn.TokenRequest{Name: "new", Roles: []model.RoleGrant{{Role: model.Auditor}}}},
			{"roles", authn.TokenRequest{Name: "new", Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"none"}}}}},
		} {
			_, got, err := authn.CreateToken(ctx, h.Cluster, carl, c.req, now)
			if got != "" || model.FieldOf(err) != c.field || strings.Contains(fmt.Sprint(err), secret) {
				t.Errorf("%+v: secret %q, field %q, error %v", c.req, got, model.FieldOf(err), err)
			}
		}

		for _, actor := range []model.Actor{ci, nodetest.Console.Actor} {
			if _, got, err := authn.CreateToken(ctx, h.Cluster, callers.Unreviewed(actor), authn.TokenRequest{Name: "new", Roles: own}, now); got != "" ||
				!errors.Is(err, model.Denied) {
				t.Errorf("%+v: secret %q, error %v", actor, got, err)
			}
		}
	})

	t.Run("list and revoke", func(t *testing.T) {
		second, secondSecret := create(t, carl, "second")
		create(t, callers.Unreviewed(vera), "report")
		for actor, want := range map[model.Actor]string{sofie: "ci second report", nodetest.Console.Actor: "ci second report", carl.Actor: "ci second",
			vera: "report", ci: "ci"} {
			var names []string
			for _, token := range authn.ListTokens(h.State(), actor, h.Name(), now) {
				names = append(names, token.Name)
			}
			if !slices.Equal(names, strings.Fields(want)) {
				t.Errorf("%+v sees %v, want %s", actor, names, want)
			}
		}

		for _, actor := range []model.Actor{vera, ci} {
			if _, err := authn.RevokeToken(ctx, h.Cluster, callers.Unreviewed(actor), h.Name(), second.Token, now); !errors.Is(err, model.NotFound) {
				t.Errorf("%+v revokes another's token: %v", actor, err)
			}
		}

		// It revokes itself in the middle of an act, which still ends.
		act := acts.Act{Caller: callers.Unreviewed(second), Permission: model.MayActivate, Name: "slot.activate", Object: "slot/demo"}
		if err := h.Acts.Do(ctx, act, func() error {
			_, err := authn.RevokeToken(ctx, h.Cluster, callers.Unreviewed(second), h.Name(), second.Token, now)
			return err
		}); err != nil {
			t.Fatal(err)
		}

		if s := h.State(); len(s.Acts) > 0 || s.Audit[len(s.Audit)-1].Actor != second {
			t.Errorf("acts under way %v, last entry %+v", s.Acts, s.Audit[len(s.Audit)-1])
		}
		if _, err := authn.Authenticate(h.State(), secondSecret, now); !errors.Is(err, authn.ErrTokenUnknown) {
			t.Errorf("after the revocation: %v", err)
		}
	})

	t.Run("under policies", func(t *testing.T) {
		requests := approvals.New(h, nil, nil, nil)
		approve := func(refusal error) approvals.View {
			t.Helper()
			e, ok := errors.AsType[*model.Error](refusal)
			if !ok || e.Code != model.NeedsApproval {
				t.Fatalf("error %v, want a request for approval", refusal)
			}
			if err := nodetest.Approve(ctx, h.Cluster, h.Name(), vera, e.Approval); err != nil {
				t.Fatal(err)
			}
			view, err := requests.Get(carl.Actor, e.Approval)
			if err != nil {
				t.Fatal(err)
			}
			return view
		}

		apply(t, &commands.SetPolicy{Act: "slot.rotate", Needs: 1, Role: model.Auditor}, callers.Unreviewed(sofie))
		apply(t, &commands.SetPolicy{Act: "account.put", Needs: 1, Role: model.Auditor}, callers.Unreviewed(sofie))
		_, secret, waits := authn.CreateToken(ctx, h.Cluster, carl, authn.TokenRequest{Name: "approved", Roles: own, Days: authn.MaxTokenDays}, now)
		if _, err := authn.Authenticate(h.State(), secret, now); !errors.Is(err, authn.ErrTokenUnknown) {
			t.Errorf("before the approval: %v", err)
		}

		view := approve(waits)
		actor, err := authn.Authenticate(h.State(), secret, now)
		if err != nil {
			t.Fatal(err)
		}

		stored, _ := h.State().Accounts["carl"].APIToken(actor.Token)
		shown, _ := json.Marshal([]any{view, h.State().Audit, authn.ListTokens(h.State(), sofie, h.Name(), now)})
		state, _ := json.Marshal(h.State())
		if strings.Contains(string(shown), stored.Hash) || strings.Contains(string(state), secret) {
			t.Error("the hash is shown, or the secret is replicated")
		}

		rotate := func() error {
			return h.Acts.Do(ctx, acts.Act{Caller: callers.Unreviewed(actor), Permission: model.MayTendCodes, Name: "slot.rotate", Object: "slot/demo"}, func() error {
				return nil
			})
		}
		if view := approve(rotate()); !view.Ready() || view.Mine || !view.Owned {
			t.Errorf("the owner sees the token's request as %+v", view)
		}
		if err := rotate(); err != nil {
			t.Errorf("the token repeats the approved action: %v", err)
		}
	})
}

// BenchmarkAuthenticate has as many tokens as a cluster can have.
func BenchmarkAuthenticate(b *testing.B) {
	s := &state.State{Accounts: map[string]model.Account{}}
	for i := range 500 {
		a := s.Accounts[fmt.Sprint(i%200)]
		a.APITokens = append(a.APITokens, model.APIToken{Hash: fmt.Sprintf("%064x", i)})
		s.Accounts[fmt.Sprint(i%200)] = a
	}
	for b.Loop() {
		authn.Authenticate(s, authn.TokenPrefix+"AAAAAAAAAAAAAAAAAAAAAAAAAA", time.Time{})
	}
}
