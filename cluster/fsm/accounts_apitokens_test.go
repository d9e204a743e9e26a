package fsm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/testenv"
)

var (
	carlsToken      = viaToken("carl", "ci")
	paymentsOfficer = model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}
)

// withAPIToken has three nodes, the slots payments and tls, the auditor vera, and carl, whose token is limited to payments.
func withAPIToken(t *testing.T, more ...step) *state.State {
	t.Helper()
	return play(t, new(state.State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		{"node1", anna, &commands.PutSeat{Slot: "tls", Seat: testSeat("101")}},
		person("vera", model.RoleGrant{Role: model.Auditor}),
		person("carl", model.RoleGrant{Role: model.CryptoOfficer}, model.RoleGrant{Role: model.Auditor}),
		{"node1", carl, testAPIToken("carl", "ci", paymentsOfficer)},
	}, more)...)
}

func wantRefusal(t *testing.T, s *state.State, st step, reason string) {
	t.Helper()
	if _, err := try(t, s, st); err == nil || model.AsError(err).Reason != reason {
		t.Errorf("%s by %s%s: %v, want %s", st.cmd.Kind(), st.actor, st.actor.Via(), err, reason)
	}
}

func openSlot(label string) *commands.BeginAct {
	return &commands.BeginAct{ID: "open", Act: "slot.activate", Object: "slot/" + label, Slot: label, Permission: model.MayActivate}
}

// after returns a copy of s whose next command comes d later.
func after(s *state.State, d time.Duration) *state.State {
	later := *s
	later.Index += uint64(d / time.Second)
	return &later
}

// tokenModel has the rules of the manual for the tokens of one account. Roles are sets of "role slot", with "*" for all slots.
type tokenModel struct {
	exists, disabled, temporary bool
	roles                       map[string]bool
	tokens                      map[string]modelToken
}

type modelToken struct {
	limit   map[string]bool // nil: none
	expires time.Time
}

func roleSet(roles []model.RoleGrant) map[string]bool {
	if len(roles) == 0 {
		return nil
	}
	set := map[string]bool{}
	for _, r := range roles {
		for _, label := range model.OrAll(r.Slots) {
			set[r.Role+" "+label] = true
		}
	}
	return set
}

// may reports whether a token has a permission for a slot.
func (m *tokenModel) may(name string, p model.Permission, slot string, now time.Time) bool {
	t, ok := m.tokens[name]
	g := model.Permissions[p]
	if !ok || !now.Before(t.expires) || p == model.MayApprove || p == model.MayKeepAccount {
		return false
	}

	labels := []string{"*"}
	switch {
	case g.Everyone:
		return true
	case g.Some || (g.Slots && slot == model.AnySlot):
		labels = []string{"*", "payments", "tls"}
	case g.Slots && slot != "":
		labels = []string{slot}
	}

	for _, role := range g.Whose() {
		for _, label := range labels {
			has := func(set map[string]bool) bool { return set[role+" *"] || set[role+" "+label] }
			if has(m.roles) && (t.limit == nil || has(t.limit)) {
				return true
			}
		}
	}

	return false
}

// Random histories of an account and its tokens. After each command, every token that ever existed has exactly the rights that the
// model gives it, and none that its account lacks.
func TestAPITokenModel(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	allowed := 0
	someRoles := func() (roles []model.RoleGrant) {
		for _, role := range model.Roles() {
			if random.IntN(3) == 0 {
				continue
			}
			r := model.RoleGrant{Role: role}
			if model.IsSlotRole(role) {
				r.Slots = [][]string{nil, {"payments"}, {"tls"}, {"payments", "tls"}}[random.IntN(4)]
			}
			roles = append(roles, r)
		}
		return roles
	}

	for range 20 {
		s := withAPIToken(t, step{"node1", anna, &commands.RemoveAccount{Name: "carl"}})
		m := &tokenModel{}
		names := []string{"ci"}

		var done []string
		do := func(actor model.Actor, cmd commands.Command) bool {
			next, err := try(t, s, step{"node1", actor, cmd})
			done = append(done, fmt.Sprintf("%s %+v: %v", cmd.Kind(), cmd, err))
			s = next
			return err == nil
		}

		for i := range 60 {
			switch n := random.IntN(20); {
			case !m.exists:
				roles := someRoles()
				do(anna, &commands.PutAccount{Name: "carl", Hash: testHash, Roles: roles, New: true})
				m = &tokenModel{exists: true, roles: roleSet(roles), tokens: map[string]modelToken{}}
			case n < 8:
				name := fmt.Sprint("t", i)
				c := testAPIToken("carl", name)
				c.Roles = slices.DeleteFunc(someRoles(), func(r model.RoleGrant) bool { return !s.Accounts["carl"].Has(r.Role) || random.IntN(2) == 0 })
				c.Expires = s.LastTime().Add(time.Duration(2+random.IntN(40)) * time.Second)
				names = append(names, name)
				if do(carl, c) {
					m.tokens[name] = modelToken{roleSet(c.Roles), c.Expires}
					if m.disabled || m.temporary {
						t.Fatalf("a closed account has created a token:\n%s", strings.Join(done, "\n"))
					}
				}
			case n < 13:
				roles := someRoles()
				m.roles = roleSet(roles)
				m.disabled = n == 12
				do(console, &commands.PutAccount{Name: "carl", Roles: roles, Disabled: m.disabled})
				if m.disabled {
					clear(m.tokens)
				}
			case n < 15:
				name := names[random.IntN(len(names))]
				token := viaToken("carl", name)
				if do([]model.Actor{carl, token, anna, console}[random.IntN(4)], &commands.RevokeAPIToken{Account: "carl", ID: token.Token}) {
					delete(m.tokens, name)
				}
			case n < 17:
				m.temporary = !do(carl, &commands.SetPassword{Hash: testHash}) && m.temporary
			case n == 17:
				m.temporary = do(console, &commands.ResetPassword{Name: "carl", Hash: testHash})
				clear(m.tokens)
			case n == 18: // another slot gets the label
				do(anna, &commands.RemoveSeat{Slot: "tls", Node: "node1"})
				do(anna, &commands.ForgetSlot{Slot: "tls"})
				do(anna, &commands.PutSeat{Slot: "tls", Seat: testSeat(fmt.Sprint(200 + i))})
				for _, role := range model.Roles() {
					delete(m.roles, role+" tls")
					for name, token := range m.tokens {
						delete(token.limit, role+" tls")
						if token.limit != nil && len(token.limit) == 0 {
							delete(m.tokens, name)
						}
					}
				}
			default:
				do(console, &commands.RemoveAccount{Name: "carl"})
				m = &tokenModel{}
			}

			for _, name := range names[max(0, len(names)-6):] {
				token := viaToken("carl", name)
				for p := range model.Permissions {
					slot := []string{"", model.AnySlot, "payments", "tls"}[random.IntN(4)]
					err := state.Authorize(s, token, "node1", p, slot)
					if (p != model.MayEndAct && (err == nil) != m.may(name, p, slot, s.LastTime())) || (err == nil && state.Authorize(s, carl, "node1", p, slot) != nil) {
						t.Fatalf("token %s, %s for slot %q: %v, after\n%s", name, p, slot, err, strings.Join(done, "\n"))
					}
					if err == nil && !model.Permissions[p].Everyone {
						allowed++
					}
				}
			}
		}

		var snapshot bytes.Buffer
		if err := state.WriteSnapshot(s, &snapshot); err != nil {
			t.Fatal(err)
		}
		if read, err := state.ReadSnapshot(&snapshot); err != nil || !reflect.DeepEqual(read.Accounts, s.Accounts) {
			t.Fatalf("a snapshot changes the accounts (%v), after\n%s", err, strings.Join(done, "\n"))
		}
	}

	if allowed < 1000 {
		t.Errorf("tokens were allowed something only %d times, so the histories show little", allowed)
	}
}

// Each way in which a token ends also ends its requests, is in the audit log, and lets its act end. Those that end all tokens of the
// account also withdraw the request for a new one.
func TestAPITokenEnds(t *testing.T) {
	revoke := &commands.RevokeAPIToken{Account: "carl", ID: carlsToken.Token}
	roles := []model.RoleGrant{{Role: model.CryptoOfficer}, {Role: model.Auditor}}
	for name, c := range map[string]struct {
		steps []step
		all   bool
	}{
		"revoked by its owner":  {[]step{{"node2", carl, revoke}}, false},
		"revoked by itself":     {[]step{{"node2", carlsToken, revoke}}, false},
		"revoked by an officer": {[]step{{"node2", anna, revoke}}, false},
		"revoked at a console":  {[]step{{"node2", console, revoke}}, false},
		"its slot is forgotten": {[]step{{"node1", anna, &commands.RemoveSeat{Slot: "payments", Node: "node1"}},
			{"node1", anna, &commands.ForgetSlot{Slot: "payments"}}}, false},
		"disabled and enabled": {[]step{
			{"node1", anna, &commands.PutAccount{Name: "carl", Roles: roles, Disabled: true}},
			{"node1", anna, &commands.PutAccount{Name: "carl", Roles: roles}},
		}, true},
		"reset": {[]step{{"node1", anna, &commands.ResetPassword{Name: "carl", Hash: testHash}},
			{"node1", carl, &commands.SetPassword{Hash: testHash}}}, true},
		"removed and made again": {[]step{{"node1", anna, &commands.RemoveAccount{Name: "carl"}}, person("carl", roles...)}, true},
		"a node is stolen":       {[]step{{"node1", anna, &commands.RemoveNode{Node: "node3", Stolen: true}}}, true},
		"forced recovery":        {[]step{{"node1", console, &commands.ForceRule{Generation: "g"}}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := withAPIToken(t, step{"node1", carlsToken, openSlot("payments")},
				step{"node1", anna, &commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 1, Role: model.Auditor}},
				step{"node1", anna, &commands.SetPolicy{Act: model.ActAccountPut, Needs: 1, Role: model.Auditor}},
				asks("by-token", "node1", carlsToken, destroyKey("destroy", "k")),
				asks("for-token", "node1", carl, testAPIToken("carl", "next")))
			before := len(s.Audit)

			if c.steps[0].cmd == revoke { // no policy delays it
				s = play(t, s, c.steps...)
			} else {
				s = unruled(t, s, c.steps...)
			}

			if !slices.ContainsFunc(s.Audit[before:], func(e model.Entry) bool {
				return e.Act == commands.ActAPITokenRevoke && strings.Contains(e.Detail, carlsToken.Token)
			}) {
				t.Errorf("the audit log does not say so: %+v", s.Audit[before:])
			}
			if own, next := s.Approvals["by-token"].State, s.Approvals["for-token"].State; own != model.ApprovalWithdrawn || (next == model.ApprovalWithdrawn) != c.all {
				t.Errorf("its request is %s, and that for a new token is %s", own, next)
			}

			wantRefusal(t, s, step{"node1", carlsToken, openSlot("payments")}, "api-token-revoked")
			for _, end := range []step{
				{"node1", carlsToken, &commands.EndAct{ID: "open", Result: model.Done}},
				{"node1", daemon1, &commands.RecordAct{Actor: carlsToken, End: &commands.EndAct{ID: "open", Result: model.Done}}},
			} {
				if ended := play(t, s, end); ended.Audit[len(ended.Audit)-1].Actor != carlsToken {
					t.Errorf("the end of the act does not name the token: %+v", ended.Audit[len(ended.Audit)-1])
				}
			}
		})
	}

	t.Run("restore", func(t *testing.T) {
		s := withAPIToken(t, step{"node1", anna, testAPIToken("anna", "ci")})
		next, err := AfterRestore(s, testRestoring("node1", "anna", "carl"), model.Meta{Time: epoch.Add(time.Hour), Node: "node1", Actor: console})
		if err != nil {
			t.Fatal(err)
		}
		for _, token := range []model.Actor{carlsToken, viaToken("anna", "ci")} {
			wantRefusal(t, next, step{"node1", token, openSlot("payments")}, "api-token-revoked")
		}
	})

	t.Run("expiry", func(t *testing.T) {
		s := withAPIToken(t)
		left := epoch.AddDate(0, 0, 1).Sub(s.LastTime())
		begun := play(t, after(s, left-2*time.Second), step{"node1", carlsToken, openSlot("payments")})
		wantRefusal(t, begun, step{"node1", carlsToken, destroyKey("destroy", "k")}, "api-token-expired")
		play(t, begun, step{"node1", carlsToken, &commands.EndAct{ID: "open", Result: model.Done}})
	})

	t.Run("not with a new password", func(t *testing.T) {
		withAPIToken(t, step{"node1", carl, &commands.SetPassword{Hash: testHash}}, step{"node1", carl, &commands.EndSessions{Name: "carl"}},
			step{"node1", carlsToken, openSlot("payments")})
	})
}

func TestAPITokenRefusals(t *testing.T) {
	s := withAPIToken(t, person("dora", paymentsOfficer), step{"node1", carl, testAPIToken("carl", "other")},
		step{"node1", anna, &commands.SetSlotSettings{Slot: "tls", Uses: model.Uses(), Accounts: model.SelectedAccounts, Selected: []string{"anna"}}})
	changed := func(change func(*commands.CreateAPIToken)) commands.Command {
		c := testAPIToken("carl", "new")
		change(c)
		return c
	}

	for _, c := range []struct {
		reason string
		actor  model.Actor
		cmd    commands.Command
	}{
		{"not-own", anna, testAPIToken("carl", "new")},
		{"not-own", console, testAPIToken("carl", "new")},
		{"api-token-in-person", viaToken("carl", "other"), testAPIToken("carl", "new")},
		{"api-token-role", carl, testAPIToken("carl", "new", model.RoleGrant{Role: model.SecurityOfficer})},
		{"api-token-role", as("dora"), testAPIToken("dora", "new", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"tls"}})},
		{"no-slot", carl, testAPIToken("carl", "new", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"later"}})},
		{"api-token-name", carl, changed(func(c *commands.CreateAPIToken) { c.ID = "ci.00000000" })},
		{"api-token-exists", carl, changed(func(c *commands.CreateAPIToken) { c.Hash = testAPIToken("carl", "ci").Hash })},
		{"api-token-past", carl, changed(func(c *commands.CreateAPIToken) { c.Expires = epoch })},
		{"api-token-long", carl, changed(func(c *commands.CreateAPIToken) { c.Expires = epoch.AddDate(1, 0, 2) })},
		{"no-role", as("dora"), &commands.RevokeAPIToken{Account: "carl", ID: carlsToken.Token}},
		{"no-role", viaToken("carl", "other"), &commands.RevokeAPIToken{Account: "carl", ID: carlsToken.Token}},
		{"no-api-token", as("dora"), &commands.RevokeAPIToken{Account: "dora", ID: carlsToken.Token}},
		{"api-token-revoked", model.Actor{Kind: model.ByAccount, Name: "anna", Token: carlsToken.Token}, openSlot("payments")},
		{"api-token-limited", carlsToken, openSlot("tls")},
		{"api-token-limited", carlsToken, &commands.BeginAct{ID: "a", Act: "audit.export", Object: "audit", Permission: model.MayExportAudit}},
		{"slot-of-others", viaToken("carl", "other"),
			&commands.BeginAct{ID: "a", Act: commands.ActKeyCreate, Object: "slot/tls", Slot: "tls", Permission: model.MayManageKeys}},
	} {
		wantRefusal(t, s, step{"node1", c.actor, c.cmd}, c.reason)
	}

	asConsole := model.Actor{Kind: model.ByConsole, Name: "carl", Token: carlsToken.Token}
	wantCode(t, asConsole.Validate(), model.Invalid)
	wantCode(t, state.Authorize(s, asConsole, "node1", model.MayView, ""), model.Denied)
}

// The number of tokens is bounded, and expired ones make room.
func TestAPITokenBounds(t *testing.T) {
	s := withAPIToken(t)
	create := func(account, name string, life time.Duration) step {
		c := testAPIToken(account, name)
		c.Expires = epoch.Add(life)
		return step{"node1", as(account), c}
	}

	const day = 24 * time.Hour
	for i := 1; i < model.MaxOwnAPITokens; i++ {
		s = play(t, s, create("carl", fmt.Sprint("t", i), day))
	}

	wantRefusal(t, s, create("carl", "more", day), "own-api-tokens-full")
	for what, c := range map[string]struct {
		after time.Duration
		by    string
		left  int
	}{"recently expired": {2 * day, "vera", model.MaxOwnAPITokens}, "place needed": {2 * day, "carl", 1}, "stale": {32 * day, "vera", 0}} {
		next := play(t, after(s, c.after), create(c.by, "more", 90*day))
		if left := len(next.Accounts["carl"].APITokens); left != c.left || len(UnexplainedChanges(s, next)) > 0 {
			t.Errorf("%s: carl has %d tokens, want %d; unexplained: %v", what, left, c.left, UnexplainedChanges(s, next))
		}
	}

	for i := model.MaxOwnAPITokens; i < model.MaxAPITokens; i++ {
		name := fmt.Sprint("p", i/model.MaxOwnAPITokens)
		if i%model.MaxOwnAPITokens == 0 {
			s = play(t, s, person(name))
		}
		s = play(t, s, create(name, fmt.Sprint("t", i), day))
	}

	wantRefusal(t, s, create("vera", "more", day), "api-tokens-full")
	if next := play(t, after(s, 2*day), create("vera", "more", 90*day)); len(next.Accounts["carl"].APITokens) > 0 {
		t.Error("expired tokens have not made room")
	}
}

// A token's request is its owner's as far as approving goes, and its own as far as using goes.
func TestAPITokenRequests(t *testing.T) {
	destroy := destroyKey("destroy", "k")
	other := viaToken("carl", "other")
	s := withAPIToken(t, step{"node1", carl, testAPIToken("carl", "other")}, step{"node1", as("vera"), testAPIToken("vera", "ci")},
		step{"node1", anna, &commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 1, Role: model.Auditor}}, asks("a", "node1", carlsToken, destroy))
	approve := approves("vera", "a", "node1", carlsToken, destroy)
	wantRefusal(t, s, step{"node1", carl, approve.cmd}, "own-request")
	wantRefusal(t, s, step{"node1", viaToken("vera", "ci"), approve.cmd}, "api-token-in-person")
	wantCode(t, MayDecide(s, s.Approvals["a"], viaToken("vera", "ci")), model.Denied)
	if s.Eligible(s.Accounts["carl"], s.Approvals["a"], model.Auditor) {
		t.Error("a vote of the owner would count")
	}

	wantRefusal(t, s, step{"node1", other, &commands.Withdraw{ID: "a"}}, "withdraw-others")
	play(t, s, step{"node1", carl, &commands.Withdraw{ID: "a"}})
	play(t, s, step{"node1", carlsToken, &commands.Withdraw{ID: "a"}})

	s = play(t, s, approve)
	wantRefusal(t, s, step{"node1", carl, destroy}, "needs-approval")
	wantRefusal(t, s, step{"node1", other, destroy}, "needs-approval")
	s = play(t, s, step{"node1", carlsToken, destroy})
	wantRefusal(t, s, step{"node1", carlsToken, destroyKey("again", "k")}, "needs-approval")
}

// The last approval carries out a command with the token, as it is then.
func TestAPITokenApprovedCommand(t *testing.T) {
	sync := &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByHand}}
	s := withAPIToken(t, step{"node1", anna, &commands.SetPolicy{Act: model.ActSlotSync, Needs: 1, Role: model.Auditor}}, asks("a", "node1", carlsToken, sync))
	approve := approves("vera", "a", "node1", carlsToken, sync)
	if done := play(t, s, approve); done.Approvals["a"].State != model.ApprovalUsed || done.Audit[len(done.Audit)-1].Actor != carlsToken {
		t.Errorf("request %+v, entry %+v", done.Approvals["a"], done.Audit[len(done.Audit)-1])
	}
	wantReason(t, "after the token has expired", after(s, 25*time.Hour), approve, "request-expired")
}

// Under a policy, a token exists only after the approval, and the approvers see which keys it reaches.
func TestAPITokenNeedsApproval(t *testing.T) {
	create := testAPIToken("carl", "new", paymentsOfficer)
	s := withAPIToken(t, step{"node1", anna, &commands.SetPolicy{Act: model.ActAccountPut, Needs: 1, Role: model.Auditor}})
	wantRefusal(t, s, step{"node1", carl, create}, "needs-approval")
	first := *create
	first.ID = "new.00000000"
	first.Hash = testInvite(1)
	s = play(t, s, asks("first", "node1", carl, &first), asks("a", "node1", carl, create))
	if state := s.Approvals["first"].State; state != model.ApprovalWithdrawn {
		t.Errorf("the earlier request for this name is %s", state)
	}
	if c := AccessChanges(s, s.Approvals["a"]); len(c) != 1 || c[0].Way != access.APIRole || c[0].Name != create.ID || c[0].Slot != "payments" {
		t.Errorf("approvers are shown %+v", c)
	}

	use := step{"node1", viaToken("carl", "new"), openSlot("payments")}
	wantRefusal(t, s, use, "api-token-revoked")
	s = play(t, s, approves("vera", "a", "node1", carl, create), use)
	if log, _ := json.Marshal(s.Audit); bytes.Contains(log, []byte(create.Hash)) {
		t.Error("the audit log has the hash of the secret")
	}
}

// A node notices a token that a copy of the State adds, widens or prolongs without an audit entry.
func TestAPITokenInCopy(t *testing.T) {
	s := withAPIToken(t)
	for name, change := range map[string]func(*model.APIToken){
		"new":       func(t *model.APIToken) { t.ID = "spy.00000000" },
		"secret":    func(t *model.APIToken) { t.Hash = testInvite(1) },
		"wider":     func(t *model.APIToken) { t.Roles = nil },
		"prolonged": func(t *model.APIToken) { t.Expires = t.Expires.Add(time.Hour) },
	} {
		copied := *s
		a := s.Accounts["carl"]
		a.APITokens = slices.Clone(a.APITokens)
		change(&a.APITokens[0])
		copied.Accounts = cow.With(s.Accounts, "carl", a)
		if got := UnexplainedChanges(s, &copied); !slices.Equal(got, []string{"account/carl"}) {
			t.Errorf("%s: unexplained are %v", name, got)
		}
	}
}
