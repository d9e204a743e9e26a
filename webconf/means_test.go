package webconf

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
)

// meansOf is how somebody logs in who has everything, under names that want to be more.
func meansOf(v *situation.Situation, text string, own bool) peoplepages.MeansView {
	account := model.Account{Name: "alice", Factors: model.Factors{
		TOTP:     model.TOTP{Sealed: []byte("x"), Created: v.Now},
		Passkeys: []model.Passkey{{ID: []byte{1}, Name: text, Created: v.Now}, {ID: []byte{2}, Name: text + "2", Synced: true}},
		Certificates: []model.ClientCertificate{{Fingerprint: strings.Repeat("0", 64), Name: text, Subject: text, NotAfter: v.Now.Add(time.Hour)},
			{Fingerprint: strings.Repeat("1", 64), Name: text + "2", NotAfter: v.Now.Add(-time.Hour)}},
	}, Locks: []model.Lock{{Node: text, Tries: 10, Since: v.Now, Until: v.Now.Add(time.Hour)}, {Node: "node2", Until: v.Now.Add(-time.Hour)}}}
	m := peoplepages.NewMeansView(account, v.Now)
	m.Own, m.Base, m.Node, m.Silent = own, "/account", v.Node, []string{text, "node3"}
	m.Sessions = []peoplepages.SessionRow{{Session: people.Session{ID: "a", Node: v.Node, Browser: "Firefox", Address: "192.0.2.1", Method: "password",
		Began: v.Now, Seen: v.Now}, Here: true},
		{Session: people.Session{ID: "b", Node: text, Browser: text, Address: text, Method: text}, Here: false}}
	m.Tokens = tokenRows(v.Now, text)
	return m
}

// meansPages are the pages about logging in, for people who are.
func meansPages(v *situation.Situation, text string) []base.Page {
	bare := peoplepages.NewMeansView(model.Account{Name: "bob"}, v.Now)
	bare.Own, bare.Base, bare.PasskeyProblem = true, "/account", text
	account := func(m peoplepages.MeansView) base.Page {
		return base.Page{Name: "account", Title: "Account", Nav: "/account",
			Data: peoplepages.AccountView{Account: model.Account{Name: m.Name, FullName: text}, Roles: []string{text}, Idle: "15 min", Life: "8 h", MeansView: m,
				CustodianView: peoplepages.NewCustodianView(v.State, m.Name)}}
	}
	theirs := meansOf(v, text, false)
	theirs.Base = "/people/alice/login"
	bareTheirs := bare
	bareTheirs.Own = false
	matrix := [][]bool{{true, false}, {false, true}}
	list := []base.Page{
		account(bare), account(meansOf(v, text, true)), peoplepages.CertificateDialog("/account", "/account").Page(failed("certificates", text)),
		peoplepages.PassphraseDialog("alice", true, true).Page(failed("custodian", text)),
		{Name: "means", Title: "Login and sessions of alice", Nav: "/people", Data: theirs},
		{Name: "means", Title: "Login and sessions of bob", Nav: "/people", Data: bareTheirs},
		{Name: "totp", Title: "Set up", Nav: "/account", Form: base.NewForm("first", nil),
			Data: peoplepages.EnrolView{QR: peoplepages.DrawQR(matrix), Secret: "AAAA BBBB", URI: "otpauth://totp/" + text}},
		{Name: "totp", Title: "Set up", Nav: "/account", Form: failed("first", text),
			Data: peoplepages.EnrolView{QR: peoplepages.DrawQR(matrix), Secret: text, URI: text}},
		{Name: "passkey", Title: "Add a passkey", Nav: "/account", Script: peoplepages.PasskeyScript,
			Data: peoplepages.PasskeyView{Act: "create", Options: `{"a":"b"}`, Action: "/account/passkeys/finish", Name: text,
				Button: "Create passkey", Other: "/account"}},
	}
	return list
}
