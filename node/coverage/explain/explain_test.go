package explain

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

const root = "aa11aa11aa11aa11"

// world has the key root in slot ca, generated and open on so many nodes, with a security officer and a crypto officer.
func world(nodes int) *state.State {
	s := &state.State{Cluster: model.Info{ID: "cluster"}, Nodes: map[string]model.Node{}, Slots: map[string]model.Slot{},
		Keys:     map[string]map[string]model.Inventory{},
		Accounts: map[string]model.Account{}, Policies: map[string]model.Policy{}}
	var names []string
	for i := range nodes {
		name := fmt.Sprint("node", i+1)
		names = append(names, name)
		s.Nodes[name] = model.Node{Name: name, Protocol: model.Protocol}
	}
	addSlot(s, "ca", root, names...)
	addAccount(s, "sofie", model.SecurityOfficer)
	addAccount(s, "carl", model.CryptoOfficer)
	return s
}

func addSlot(s *state.State, label, key string, nodes ...string) {
	s.Slots[label] = model.Slot{Label: label, Created: now.Add(-time.Hour), Seats: map[string]model.Seat{}}
	s.Keys[label] = map[string]model.Inventory{}
	for _, node := range nodes {
		s.Slots[label].Seats[node] = model.Seat{Node: node, Serial: label + "-" + node, Mode: model.Generated, State: model.Active}
		s.Keys[label][node] = model.Inventory{}.WithKeys(map[string]model.Held{
			key: {Fingerprint: key, Label: "root", Class: model.PrivateKey, Type: "EC P-384", Extractable: true, Sensitive: true}})
	}
}

func addAccount(s *state.State, name, role string, slots ...string) {
	s.Accounts[name] = model.Account{Name: name, Roles: []model.RoleGrant{{Role: role, Slots: slots}}}
}

func edit[V any](m map[string]V, name string, change func(*V)) {
	v := m[name]
	change(&v)
	m[name] = v
}

func editKey(s *state.State, change func(*model.Held)) {
	for node, inv := range s.Keys["ca"] {
		if h, has := inv.List().Lookup(root); has {
			change(&h)
			s.Keys["ca"][node] = inv.WithKey(root, h)
		}
	}
}

func addPromise(s *state.State) {
	promise := model.Unmet{Slot: "ca", Key: root, Client: "web", Attributes: []string{model.NotExtractable}, Sealable: true, Promised: true}
	s.Unmet = map[string]model.Unmet{root + " ca": promise}
}

func addClients(s *state.State) {
	s.Clients = map[string]model.Client{}
	for _, name := range []string{"ci", "suspended", "expired", "tls-only"} {
		s.Clients[name] = model.Client{Name: name, Slot: "ca", Uses: model.KeyKinds(), Until: now.AddDate(1, 0, 0), Closed: name == "suspended"}
	}
	edit(s.Clients, "expired", func(c *model.Client) { c.Until = now })
	edit(s.Clients, "tls-only", func(c *model.Client) { c.Keys = []string{"tls"} })
}

func addEscrow(s *state.State) {
	addSlot(s, "vault", "bb22", "node2")
	s.Escrow = model.Escrow{
		Masters: map[string]model.MasterKey{"bb22": {Slot: "vault", Label: "master"}},
		Keys:    map[string]model.Escrowed{root: {Slot: "ca", Label: "root", Master: "bb22", Time: now}},
	}
}

// render has one line for each Line, which begins with the title of its section.
func render(sections []Section, more ...string) string {
	for _, s := range sections {
		for _, l := range s.Lines {
			more = append(more, s.Title+" | "+l.Who+" | "+l.How+" | "+l.Before)
		}
		more = append(more, s.Note)
	}
	return strings.Join(more, "\n")
}

func (a Answer) text() string { return render(a.Sections, append(a.Unknown, a.Summary, a.Warning)...) }

// says checks that a text has each part, and not those that begin with "!".
func says(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if part, not := strings.CutPrefix(part, "!"); strings.Contains(text, part) == not {
			t.Errorf("%q is there: %t, in\n%s", part, not, text)
		}
	}
}

func TestKey(t *testing.T) {
	for _, c := range []struct {
		name    string
		change  func(s *state.State)
		offline []string
		want    []string
	}{
		{name: "plain", change: func(*state.State) {}, want: []string{
			"People | As crypto officer: carl | Can work with the key through Keyferry. Signing a certificate needs no approval.", "People | As security officer: sofie",
			"Nodes | Root on node1, node2 and node3 | Can use the key at any time",
			"Root on any node of the cluster",
			"is extractable on node1, node2 and node3",
			"before an import",
			"Keyferry has never replaced the code of slot ca on node1.", "!whenever the slot is active", "!Until all nodes", "!Backups |",
			"!Who was told"}},
		{name: "a request that is met", change: addPromise, want: []string{
			"created as non-extractable, and no person or program can take it", "root on node1, node2 and node3 can take it", "!The key is extractable"}},
		{name: "a request that waits", change: func(s *state.State) {
			addPromise(s)
			edit(s.Slots["ca"].Seats, "node1", func(seat *model.Seat) { seat.Mode = model.Manual })
		}, want: []string{"has an order to become so. Until then it is extractable on node1, node2 and node3"}},
		{name: "accounts", change: func(s *state.State) {
			addAccount(s, "barred", model.CryptoOfficer)
			addAccount(s, "elsewhere", model.CryptoOfficer, "test")
			addAccount(s, "disabled", model.SecurityOfficer)
			edit(s.Accounts, "disabled", func(a *model.Account) { a.Disabled = true })
			edit(s.Slots, "ca", func(slot *model.Slot) {
				slot.Settings = model.SlotSettings{Version: 1, Uses: []string{model.UseNewCA}, Accounts: model.SelectedAccounts, Selected: []string{"carl"}}
			})
			s.Policies["certificate.issue"] = model.Policy{Needs: 2}
		}, want: []string{"Signing a certificate needs 2 approvals", "Accounts: carl |", "Allowed purposes: new CA keys |", "!barred", "!elsewhere", "!disabled"}},
		{name: "closed and offline", offline: []string{"node3"}, change: func(s *state.State) {
			edit(s.Slots["ca"].Seats, "node1", func(seat *model.Seat) {
				seat.Mode = model.Manual
				seat.State = model.Down
			})
			edit(s.Slots["ca"].Seats, "node2", func(seat *model.Seat) {
				seat.Mode = model.Manual
				seat.Kept = true
			})
		}, want: []string{"Anyone who knows the authentication code on node1 and node2 |",
			"Root on node1 | Can use the key whenever the slot is active there, and could keep the authentication code for later. The slot is closed there now.",
			"Root on node2 | Can use the key at any time, because the node stores the authentication code. |",
			"Root on node3 | Can use the key at any time, because the node stores the authentication code. Offline now",
			"Who was told an authentication code", "tokens of node1 and node3 since"}},
		{name: "brought token", change: func(s *state.State) {
			edit(s.Slots["ca"].Seats, "node1", func(seat *model.Seat) { seat.Adopted = true })
		},
			want: []string{"Holders of authentication codes | The people who brought the token on node1 |", "!Anyone who knows the authentication code"}},
		{name: "custodians", change: func(s *state.State) {
			edit(s.Slots, "ca", func(slot *model.Slot) {
				slot.Custody = []model.Split{{Generation: 1, Threshold: 2, Nodes: []string{"node1"}, Shares: []model.Share{{Account: "a"}, {Account: "b"}, {Account: "c"}}},
					{Generation: 2, Threshold: 2, Shares: []model.Share{{Account: "d"}, {Account: "e"}}}}
			})
			edit(s.Slots["ca"].Seats, "node1", func(seat *model.Seat) {
				seat.Mode = model.Shared
				seat.Generation = 1
			})
		}, want: []string{"Holders of authentication codes | Any 2 of a, b and c |", "It activates the slot on node1.", "All of d and e",
			"No token has this authentication code now."}},
		{name: "programs", change: func(s *state.State) {
			addClients(s)
			edit(s.Clients, "ci", func(c *model.Client) { c.Rights = []string{model.RightDecrypt, model.RightRename} })
			s.Apps = map[string]model.App{
				"ejbca":   {Slots: []string{"ca"}, Nodes: []string{"node1"}, Delivery: model.Delivery{Kind: model.DeliverFile, Manual: true}},
				"no-code": {Slots: []string{"ca"}},
			}
		}, want: []string{"As client: ci (until 2031-01-01) | Can have anything decrypted and rename keys,", "As application: ejbca | Gets the authentication " +
			"code on node1, even one that people enter", "!if it is a generated one", "!suspended", "!expired", "!tls-only", "!no-code"}},
		{name: "deriving", change: func(s *state.State) {
			addClients(s)
			edit(s.Clients, "ci", func(c *model.Client) { c.Rights = []string{"derive", "aes", "wrap"} })
		}, want: []string{"| Can have any shared secret derived,", "!wrap data keys"}},
		{name: "wrapping", change: func(s *state.State) {
			addClients(s)
			edit(s.Clients, "ci", func(c *model.Client) { c.Rights = []string{"derive", "aes", "wrap"} })
			editKey(s, func(h *model.Held) {
				h.Class = model.SecretKey
				h.Type = "AES 256"
				h.Traits = "u60"
			})
		}, want: []string{"| Can wrap data keys and use wrapped ones,", "!with AES", "!shared secret"}},
		{name: "secret", change: func(s *state.State) {
			addClients(s)
			editKey(s, func(h *model.Held) {
				h.Class = model.SecretKey
				h.Sensitive = false
			})
		}, want: []string{"in plaintext", "!client", "!Signing a certificate"}},
		{
			name: "sealed",
			change: func(s *state.State) {
				editKey(s, func(h *model.Held) { h.Extractable = false })
				s.Keys["ca"]["node3"] = s.Keys["ca"]["node3"].WithoutKey(root)
				s.Backup.Code = model.RecoveryCode{Public: []byte{1}, Lock: []byte{2}}
			},
			want: []string{
				"is not extractable",
				"Nodes | Root on node1 and node2 |",
				"If the key is copied to the other tokens | Root on node3",
				"only from an earlier copy",
				"Only if a backup was created while the key was extractable",
				"!Can restore the key",
				"New backups do not contain the key",
				"Earlier recovery codes",
			},
		},
		{name: "cards", change: func(s *state.State) {
			s.Backup.Code.Public = []byte{1}
			s.Backup.Cards = model.BackupCards{Need: 2, Known: []model.BackupCard{{Holder: "ann", Share: 1}, {Holder: "ben", Share: 2}, {Holder: "spare"}}}
		}, want: []string{"Any 2 of the smart cards of ann and ben", "Can read the authentication codes that nodes store", "!backup alone", "!spare"}},
		{
			name: "other slot",
			change: func(s *state.State) {
				addSlot(s, "test", root, "node1")
				addAccount(s, "tess", model.CryptoOfficer, "test")
			},
			want: []string{
				"Through slot test | As crypto officer: tess |",
				"Through slot test | Root on node1 |",
				"People | As crypto officer: carl |",
				"!test | As security",
			},
		},
		{name: "removed", change: func(s *state.State) {
			s.Removed = map[string]model.Slot{"old@1": {Label: "old", Removed: model.RemovedParts{Keys: map[string]model.RemovedKey{root: {}},
				Tokens: []model.RemovedToken{{Node: "node8", Serial: "08", Mode: model.Manual}, {Node: "node9", Serial: "09", Mode: model.Generated}}}}}
		}, want: []string{"Removed tokens | Anyone who knows the authentication code on node8 (token 08)", "!Root on node8",
			"Root on node9 (token 09) | Can use the key if it is still on the token. The node may still store the authentication code."}},
		{
			name:   "escrow without a policy",
			change: addEscrow,
			want:   []string{"Nobody can request a recovery yet", "Escrow | Root on node2 | Can open the copy in escrow at any time"},
		},
		{name: "escrow", change: func(s *state.State) {
			addEscrow(s)
			s.Policies["escrow.recover"] = model.Policy{Needs: 1, Role: model.SecurityOfficer}
		}, want: []string{"Escrow | An officer, approved by 1 of sofie |", `master escrow key "master"`}},
		{name: "earlier codes", change: func(s *state.State) {
			for i, node := range []string{"node3", "node2", "node1"} {
				edit(s.Slots["ca"].Seats, node, func(seat *model.Seat) { seat.CodeSince = now.AddDate(0, i-3, 0) })
			}
		}, want: []string{"had an authentication code earlier | Keep it until it is replaced",
			"The code of slot ca on node3 was last set on 2029-10-01 00:00 UTC, and the others since then."}},
		{
			name: "forgotten",
			change: func(s *state.State) {
				addEscrow(s)
				delete(s.Slots, "ca")
				delete(s.Keys, "ca")
				s.Backup.Code = model.RecoveryCode{Public: []byte{1}, Lock: []byte{2}}
			},
			want: []string{
				"People | As security officer: sofie",
				"As crypto officer: carl | Can bring the key back",
				"Backups | Anyone with the recovery code",
				"also the master escrow key",
			},
		},
		{name: "restored", change: func(s *state.State) {
			edit(s.Slots, "ca", func(slot *model.Slot) { slot.Vacant = []model.Vacancy{{Node: "node7", Mode: model.Manual}} })
			s.Backup.After = &model.Restored{Time: now, Slots: map[string]model.LostSlot{"ca": {Keys: map[string]model.LostKey{root: {}}}}}
		}, want: []string{"Tokens from before the restore | Anyone who knows the authentication code on node7 (lost token)", "before the restore on 2030-01-01"}},
		{name: "created after a restore", change: func(s *state.State) {
			edit(s.Slots, "ca", func(slot *model.Slot) { slot.Vacant = []model.Vacancy{{Node: "node7", Mode: model.Manual}} })
			s.Backup.After = &model.Restored{Time: now, Slots: map[string]model.LostSlot{"ca": {Keys: map[string]model.LostKey{"other": {}}}}}
		}, want: []string{"!node7"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := world(3)
			c.change(s)
			a := Snapshot{s, now, c.offline}.Key("ca", root)
			says(t, a.text(), c.want...)
		})
	}
}

func TestSlot(t *testing.T) {
	s := world(2)
	addClients(s)
	addEscrow(s)
	says(t, Snapshot{State: s, Now: now}.Slot("ca").text(),
		"Can use the keys at any time", "ci (until 2031-01-01) and tls-only", "limited to some of the keys", "Escrow | Root on node2", "!suspended")
	says(t, Snapshot{State: s, Now: now}.Slot("vault").text(), "!Escrow |")
	if got := FindAbsent(s, "ca", "root"); len(got) != 1 || got[0] != root || len(FindAbsent(s, "vault", "root"))+len(FindAbsent(s, "ca", root[:7])) > 0 {
		t.Errorf("keys in escrow with the label root: %q", got)
	}
}

// TestPlannedSize wants no more lines for 100 nodes and 200 accounts than for a few, and no name lost.
func TestPlannedSize(t *testing.T) {
	s := world(100)
	for i := range 199 {
		addAccount(s, fmt.Sprint("officer", i), model.CryptoOfficer)
	}
	a := Snapshot{State: s, Now: now}.Key("ca", root)
	small := Snapshot{State: world(2), Now: now}.Key("ca", root)
	says(t, a.text(), "As crypto officer: 200 accounts", "Root on 100 nodes")
	if strings.Count(a.text(), "\n") != strings.Count(small.text(), "\n") || len(a.Sections[0].Lines[0].Names) != 200 || len(a.Sections[2].Lines[0].Names) != 100 {
		t.Errorf("%+v", a.Sections)
	}
}

// TestEveryWay fails for a way that has no sentence of its own.
func TestEveryWay(t *testing.T) {
	source, err := os.ReadFile("../../../cluster/access/grant.go")
	ways := regexp.MustCompile(`Way = "(.*?)"`).FindAllSubmatch(source, -1)
	if err != nil || len(ways) < 10 {
		t.Fatalf("%d ways: %v", len(ways), err)
	}
	for _, way := range ways {
		if p, _ := (keyTraits{keys: "the key"}).describe(access.Grant{Way: access.Way(way[1])}); strings.HasPrefix(p.how, "Has access as") {
			t.Errorf("%s has no sentence", way[1])
		}
	}
}

func TestRequest(t *testing.T) {
	file := model.Delivery{Kind: model.DeliverFile, Owner: "ejbca"}
	for _, c := range []struct {
		name string
		cmd  commands.Command
		want []string
	}{
		{"nothing", &commands.RemoveApp{Name: "ejbca"}, []string{"Nobody is added", "!|"}},
		{"account", &commands.PutAccount{Name: "nina", New: true, Hash: "x", Roles: []model.RoleGrant{{Role: model.CryptoOfficer}}},
			[]string{"Keys in all slots | As crypto officer: nina |", "!Keys in slot", "!more"}},
		{"account for one slot", &commands.PutAccount{Name: "nina", New: true, Hash: "x",
			Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"vault"}}}},
			[]string{"Keys in slot vault | As crypto officer: nina |", "!all slots"}},
		{"policy", &commands.RemovePolicy{Act: "certificate.issue"},
			[]string{"needs no approval. | Can work with the keys through Keyferry. Signing a certificate needs 1 approval."}},
		{"another owner of a file", &commands.PutApp{App: model.App{Name: "ejbca", Slots: []string{"ca"},
			Delivery: model.Delivery{Kind: model.DeliverFile, Owner: "carl"}}},
			[]string{"Keys in slot ca | As application: ejbca | Gets the authentication code on every node", "other settings"}},
		{"mode", &commands.BeginAct{Act: "slot.set-mode", Slot: "ca", Mode: model.Manual},
			[]string{"Keys in slot ca | Anyone who knows the authentication code on node1 |"}},
		{"release", &commands.ReleaseKeys{Slot: "ca", Keys: []string{root}, Nodes: []string{"node2"}},
			[]string{"Keys of this request, in slot ca | Root on node2 | Can use the keys at any time", "!node1"}},
		{"rename", &commands.BeginAct{Act: "key.rename", Slot: "ca", Keys: model.ListOf(model.ActKey{Fingerprint: root, Label: "root"}),
			Renamed: model.KeyNames{Label: "tls"}},
			[]string{"Key root in slot ca | As client: tls-only (until 2031-01-01) |"}},
		{"card", &commands.PutBackupCard{Point: []byte{2}, Holder: "carl"},
			[]string{"Keys in all slots | Any 2 of the smart cards of ann and carl |", "| Any 2 of the smart cards of ann and ben."}},
		{"recovery", &commands.BeginAct{Act: "escrow.recover", Slot: "vault", Keys: model.ListOf(model.ActKey{Fingerprint: root, Label: "root"})},
			[]string{"Keys from slot ca, in slot vault | As crypto officer: vera |", "!carl"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := world(2)
			addEscrow(s)
			addClients(s)
			s.Backup.Cards = model.BackupCards{Need: 2,
				Known: []model.BackupCard{{Point: []byte{1}, Holder: "ann", Share: 1}, {Point: []byte{2}, Holder: "ben", Share: 2}}}
			addAccount(s, "vera", model.CryptoOfficer, "vault")
			s.Apps = map[string]model.App{"ejbca": {Name: "ejbca", Slots: []string{"ca"}, Delivery: file}}
			s.Policies["certificate.issue"] = model.Policy{Act: "certificate.issue", Needs: 1, Role: model.SecurityOfficer}
			a := request(t, "ca", c.cmd)
			o := Request(s, a)
			says(t, render(o.Sections, o.Summary), c.want...)
		})
	}
}

func request(t *testing.T, slot string, cmd commands.Command) model.Approval {
	t.Helper()
	data, err := json.Marshal(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return model.Approval{
		Kind:    cmd.Kind(),
		Act:     cmd.Kind(),
		Slot:    slot,
		Data:    data,
		Node:    "node1",
		Asker:   model.Actor{Kind: model.ByAccount, Name: "sofie"},
		Created: now,
	}
}

func TestRemovedSlot(t *testing.T) {
	s := world(1)
	s.Removed = map[string]model.Slot{
		"old@1": {Label: "old", Settings: model.SlotSettings{Version: 1, Uses: []string{model.UseNewCA}, Accounts: model.SelectedAccounts,
			Selected: []string{"carl"}},
			Removed: model.RemovedParts{Keys: map[string]model.RemovedKey{root: {Label: "root", Use: model.UseCA}},
				Tokens: []model.RemovedToken{{Node: "node1", Serial: "ca-node1", Mode: model.Manual}, {Node: "node9", Serial: "09", Mode: model.Manual, Level: 3}}}},
	}
	m := Snapshot{State: s, Now: now}
	says(t, m.Slot("old").text(), "This slot was removed", "The token on node1 (ca-node1) | Is now in slot ca",
		"knows the authentication code on node9 (token 09) |")
	says(t, m.Key("old", root).text(), "Is now in slot ca")
	says(t, m.Key("ca", root).text(), "node9 (token 09)", "!ca-node1")

	o := Request(s, request(t, "", &commands.ForgetSlot{Slot: "old"}))
	says(t, render(o.Sections, o.Summary), "Purposes: new CA keys. Accounts: carl.", "node9 | It was in manual mode, with security level 3.",
		"the purpose of root | The purpose was CA.", "!Nobody is added")
}

// A recovery into a slot with other limits lists what they add, and the role holders whom only the list of accounts keeps out.
func TestRecoveryUnderOtherLimits(t *testing.T) {
	s := world(2)
	addEscrow(s)
	addAccount(s, "vera", model.CryptoOfficer, "vault")
	limit := func(label string, uses ...string) {
		edit(s.Slots, label, func(slot *model.Slot) {
			slot.Settings = model.SlotSettings{Version: 1, Uses: uses, Accounts: model.SelectedAccounts, Selected: []string{"carl"}}
		})
	}

	limit("ca", model.UseNewCA)
	a := request(t, "vault", &commands.BeginAct{Act: "escrow.recover", Slot: "vault", Keys: model.ListOf(model.ActKey{Fingerprint: root})})
	says(t, TakesOver(s.Slots["vault"], s.Inherited(a)), "!takes over") // it has a key of its own
	keys := s.Keys["vault"]
	delete(s.Keys, "vault")
	says(t, TakesOver(s.Slots["vault"], s.Inherited(a)), "Slot vault takes over", "Accounts: carl. Other crypto officers can no longer")

	s.Keys["vault"] = keys
	limit("vault", model.UseNewCA, model.UseNewOther)
	says(t, render(Request(s, a).Sections), "once the slot admits them: vera |", "Additional purposes: other new keys |", "!refuses other purposes")
}

func TestKeepsCodes(t *testing.T) {
	app := model.App{Name: "ejbca", Slots: []string{"ca", "tls"}, Nodes: []string{"node1", "node2"},
		Delivery: model.Delivery{Kind: model.DeliverFile, Manual: true}}
	for _, c := range []struct {
		change func(*model.App)
		want   string
	}{
		{func(a *model.App) { *a = model.App{} }, "for slots ca and tls,"},
		{func(a *model.App) { a.Slots = []string{"tls"} }, "for slot ca,"},
		{func(a *model.App) { a.Nodes = []string{"node1"} }, "for slots ca and tls,"},
		{func(a *model.App) { a.Delivery.Kind = model.DeliverNone }, "for slots ca and tls,"},
		{func(a *model.App) { a.Delivery.Manual = false }, "for slots ca and tls,"},
		{func(a *model.App) {
			a.Nodes = nil
			a.Slots = []string{"ca", "tls", "more"}
		}, "!keeps"},
	} {
		after := app
		c.change(&after)
		says(t, KeepsCodes(app, after), c.want)
	}
}

// Only those API tokens are named that reach the key now.
func TestAPITokens(t *testing.T) {
	s := world(1)
	token := func(name string, days int, roles ...model.RoleGrant) model.APIToken {
		return model.APIToken{ID: name + ".00000000", Hash: "hash-of-secret", Roles: roles, Expires: now.AddDate(0, 0, days)}
	}

	edit(s.Accounts, "sofie", func(a *model.Account) { a.APITokens = []model.APIToken{token("admin", 1)} })
	edit(s.Accounts, "carl", func(a *model.Account) {
		a.APITokens = []model.APIToken{token("deploy", 1), token("expired", 0), token("lost-role", 1, model.RoleGrant{Role: model.SecurityOfficer}),
			token("elsewhere", 1, model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"tls"}})}
	})

	answer := func() string {
		b, err := json.Marshal(Snapshot{State: s, Now: now}.Key("ca", root))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}

	got := answer()
	for text, want := range map[string]bool{
		`"As API token: deploy.00000000","how":"Acts for carl as crypto officer until 2030-01-02. Can work`:   true,
		`"As API token: admin.00000000","how":"Acts for sofie as security officer until 2030-01-02. Can give`: true,
		"expired.": false, "lost-role.": false, "elsewhere.": false, "hash-of-secret": false,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("the answer has %q: %t, want %t\n%s", text, !want, want, got)
		}
	}

	edit(s.Slots, "ca", func(slot *model.Slot) { slot.Settings.Accounts = model.NoAccounts })
	if got := answer(); strings.Contains(got, "deploy.") {
		t.Errorf("the slot does not admit carl, but his token is named:\n%s", got)
	}
}

func TestEndOfAListNamesTheAccounts(t *testing.T) {
	s := world(1)
	addAccount(s, "barred", model.CryptoOfficer)
	addAccount(s, "elsewhere", model.CryptoOfficer, "test")
	edit(s.Accounts, "barred", func(a *model.Account) {
		a.APITokens = []model.APIToken{{ID: "deploy.00000000", Expires: now.AddDate(0, 0, 1)}}
	})
	edit(s.Slots, "ca", func(slot *model.Slot) {
		slot.Settings = model.SlotSettings{Version: 1, Accounts: model.SelectedAccounts, Selected: []string{"carl"}}
	})

	all := access.Change{Grant: access.Grant{Way: access.Accounts, Slot: "ca", Members: []string{access.All}}}
	var who []string
	for _, section := range Changes(s, nil, []access.Change{all}) {
		for _, line := range section.Lines {
			who = append(who, line.Who)
		}
	}

	want := "Accounts: all; As crypto officer: barred; As API token: deploy.00000000"
	if got := strings.Join(who, "; "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
