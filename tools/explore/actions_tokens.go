package explore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// tokenActions concern the API tokens of the staff.
var tokenActions = []action{
	{name: "create-token", weight: 5, takes: aNode | aNumber, ops: "CreateToken", run: createToken,
		when: func(w *world.World, _ world.Target) bool {
			p, exists := w.People[world.Staff]
			return exists && !p.Disabled && w.APIToken() == nil
		}},
	{name: "revoke-token", weight: 3, takes: aNode, ops: "RevokeToken", run: revokeToken,
		when: func(w *world.World, _ world.Target) bool { return w.APIToken() != nil }},
	{name: "reset-password", weight: 2, takes: aNode, ops: "ResetPassword",
		when: func(w *world.World, _ world.Target) bool { return w.People[world.Staff].Password != "" },
		run:  func(w *world.World, t world.Target) error { _, err := resetPassword(w, t.M); return err }},
	{name: "token-sign", weight: 6, takes: seatOfKey, ops: "CreateCSR", run: tokenSign,
		when: func(w *world.World, t world.Target) bool {
			return isCurrent(w, t) && slices.ContainsFunc(w.Credentials, (*world.Credential).IsAPIToken)
		}},
	{name: "token-period", weight: 5, takes: aNode | aClient, ops: "OpenSigningClient", run: tokenPeriod,
		when: func(w *world.World, t world.Target) bool {
			return w.APIToken() != nil && world.Switchable(w, t) && w.Clients[t.Client].Closed
		}},
}

func endAPITokens(w *world.World, how string) {
	if c := w.APIToken(); c != nil {
		c.End(how)
	}
}

// resetPassword returns the temporary password.
func resetPassword(w *world.World, m *world.Machine) (string, error) {
	var reset struct {
		Password string `json:"temporary_password"`
	}
	err := w.ChangeInto(&reset, m, "", "", "people", "reset-password", world.Staff)
	p := w.People[world.Staff]
	if err == nil {
		p.Password = ""
		w.People[world.Staff] = p
		endAPITokens(w, "ended by a temporary password")
	}
	return reset.Password, err
}

func createToken(w *world.World, t world.Target) error {
	if w.People[world.Staff].Password == "" {
		temporary, err := resetPassword(w, t.M)
		if err != nil {
			return err
		}
		if err := changePassword(w, t.M, world.Staff, temporary, newPassword(t.Fresh)); err != nil {
			return err
		}
	}

	staff := w.People[world.Staff]
	out, err := w.Change(t.M, "", staff.Password, "api-tokens", "create", "script", "--account", world.Staff, "--role", staff.Role)
	if err == nil {
		_, err = w.Keep(t.M, world.Staff, out)
	}
	return err
}

func revokeToken(w *world.World, t world.Target) error {
	_, err := w.Change(t.M, "", "", "api-tokens", "remove", "script")
	if err == nil {
		endAPITokens(w, "revoked")
	}
	return err
}

// tokenSign lets each API token have a key sign a certificate request.
func tokenSign(w *world.World, t world.Target) (err error) {
	path := fmt.Sprintf("/slots/%s/key/%s/certificate/request", t.Slot, t.K.Fingerprint)
	request := struct {
		Name    string `json:"common_name"`
		Use     string `json:"use"`
		Confirm bool   `json:"confirm"`
	}{t.K.Stem, "ca", true}

	for _, c := range w.Credentials {
		if !c.IsAPIToken() {
			continue
		}

		var signed struct{ Request string }
		_, err = w.WithApprovals(t.M, "", func() (string, error) {
			w.Note("%s: %s sends POST %s", t.M.Name, c, path)
			return "", t.M.Present(c.Token, path, request, &signed)
		})

		switch list := w.Lists[t.Key]; {
		case err != nil && !world.Refused(err):
			return err
		case signed.Request == "":
		case c.Ended != "":
			return w.Broken(world.EndedWorks, "%s signs with %s, although it was %s", c, t.K, c.Ended)
		case w.Hides(t.Slot):
			return w.Broken(world.NotHidden, "%s signs with %s", c, t.K)
		case !slices.Contains(list, world.Grant{Way: "role", Name: world.Staff}):
			return w.Broken(world.NotOnList, "%s signs with %s, which lists %v", c, t.K, list)
		}
	}

	return err
}

// tokenPeriod lets the API token ask for a period, as a release job does. The client must stay closed until people approve.
func tokenPeriod(w *world.World, t world.Target) error {
	token := w.APIToken()
	period := struct {
		Seconds int `json:"seconds"`
	}{24 * 60 * 60}

	w.Note("%s: %s asks for a period of %s", t.M.Name, token, t.Client)
	refusal := t.M.Present(token.Token, "/signing-clients/"+t.Client+"/open", period, new(any))
	if refusal == nil {
		return w.Broken(world.NotOnList, "%s opens the client %s without an approval", token, t.Client)
	}

	requests, err := w.NewRequests(t.M)
	if err != nil || len(requests) == 0 {
		return cmp.Or(err, refusal)
	}

	id := requests[0].ID
	used, err := w.Approve(t.M, id)
	if !used { // only the token and its owner can withdraw it
		return cmp.Or(t.M.Present(token.Token, "/approvals/"+id+"/withdraw", struct{}{}, new(any)), err)
	}

	c := w.Clients[t.Client]
	c.Closed = false
	w.Clients[t.Client] = c
	return nil
}
