package explore

import (
	"fmt"
	"slices"
)

// tokenActions concern the API tokens of the staff.
var tokenActions = []action{
	{name: "create-token", weight: 5, takes: aNode | aNumber, ops: "CreateToken", run: (*world).createToken,
		when: func(w *world, _ target) bool {
			p, exists := w.people[staff]
			return exists && !p.disabled && w.apiToken() == nil
		}},
	{name: "revoke-token", weight: 3, takes: aNode, ops: "RevokeToken", run: (*world).revokeToken,
		when: func(w *world, _ target) bool { return w.apiToken() != nil }},
	{name: "reset-password", weight: 2, takes: aNode, ops: "ResetPassword",
		when: func(w *world, _ target) bool { return w.people[staff].password != "" },
		run:  func(w *world, t target) error { _, err := w.resetPassword(t.m); return err }},
	{name: "token-sign", weight: 6, takes: seatOfKey, ops: "CreateCSR", run: (*world).tokenSign,
		when: func(w *world, t target) bool {
			return isCurrent(w, t) && slices.ContainsFunc(w.credentials, (*credential).isAPIToken)
		}},
}

// apiToken returns the API token that has not ended. There is at most one.
func (w *world) apiToken() *credential {
	if i := slices.IndexFunc(w.credentials, func(c *credential) bool { return c.isAPIToken() && c.ended == "" }); i >= 0 {
		return w.credentials[i]
	}
	return nil
}

func (w *world) endAPITokens(how string) {
	if c := w.apiToken(); c != nil {
		c.end(how)
	}
}

// resetPassword returns the temporary password.
func (w *world) resetPassword(m *machine) (string, error) {
	var reset struct {
		Password string `json:"temporary_password"`
	}
	err := w.changeInto(&reset, m, "", "", "people", "reset-password", staff)
	p := w.people[staff]
	if err == nil {
		p.password = ""
		w.people[staff] = p
		w.endAPITokens("ended by a temporary password")
	}
	return reset.Password, err
}

func (w *world) createToken(t target) error {
	if w.people[staff].password == "" {
		temporary, err := w.resetPassword(t.m)
		if err != nil {
			return err
		}
		if err := w.changePassword(t.m, staff, temporary, newPassword(t.fresh)); err != nil {
			return err
		}
	}

	out, err := w.change(t.m, "", w.people[staff].password, "tokens", "create", "script", "--account", staff)
	if err == nil {
		_, err = w.keep(t.m, staff, out)
	}
	return err
}

func (w *world) revokeToken(t target) error {
	_, err := w.change(t.m, "", "", "tokens", "revoke", "script")
	if err == nil {
		w.endAPITokens("revoked")
	}
	return err
}

// tokenSign lets each API token have a key sign a certificate request.
func (w *world) tokenSign(t target) (err error) {
	path := fmt.Sprintf("/slots/%s/key/%s/certificate/request", t.slot, t.k.fingerprint)
	request := map[string]string{"common_name": t.k.stem, "use": "ca"}
	for _, c := range w.credentials {
		if !c.isAPIToken() {
			continue
		}

		var signed struct{ Request string }
		_, err = w.withApprovals(t.m, "", func() (string, error) {
			w.note("%s: %s sends POST %s", t.m.name, c, path)
			return "", t.m.present(c.token, path, request, &signed)
		})

		switch list := w.lists[t.key]; {
		case err != nil && !refused(err):
			return err
		case signed.Request == "":
		case c.ended != "":
			return w.broken(endedWorks, "%s signs with %s, although it was %s", c, t.k, c.ended)
		case w.hides(t.slot):
			return w.broken(notHidden, "%s signs with %s", c, t.k)
		case !slices.Contains(list, grant{"role", staff}):
			return w.broken(notOnList, "%s signs with %s, which lists %v", c, t.k, list)
		}
	}

	return err
}
