package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/internal/testenv"
)

// testRandom goes from one random description to the next. Each is written as an export would be, so the export must equal it.
// KEYFERRY_SOAK says how many are tried.
func (p deployment) testRandom() {
	rounds := 5
	if n, err := strconv.Atoi(os.Getenv("KEYFERRY_SOAK")); err == nil {
		rounds = n
	}

	g := describer{Rand: rand.New(rand.NewPCG(testenv.Seed(p.t), 0)), dir: p.dir, mailPort: p.base + 2,
		keys: map[string]map[string]description.Key{}}
	for round := range rounds {
		file, err := g.next().Marshal()
		if err != nil {
			p.t.Fatal(err)
		}

		p.converges(string(file), "--prune")
		if exported := p.export(); exported != string(file) {
			p.t.Fatalf("round %d has applied:\n%s\nand exported:\n%s", round, file, exported)
		}
	}

	p.converges("[settings]\nnotice = ''\n[clients]\n[applications]\n[destinations]\n[recipients]\n[people]\n[end]\n", "--prune")
}

// A describer makes random descriptions. Each has the slots and keys of those before it, because apply never removes them.
type describer struct {
	*rand.Rand
	dir      string                                // for destinations
	mailPort int                                   // a port of the test, on which nothing listens
	keys     map[string]map[string]description.Key // by slot
}

func pick[T any](g describer, choices ...T) *T { return &choices[g.IntN(len(choices))] }

func (g describer) flag() *bool { return pick(g, false, true) }

// some returns a part of a list, in its order.
func (g describer) some(list ...string) []string {
	return slices.DeleteFunc(append([]string{}, list...), func(string) bool { return *g.flag() })
}

// someOf describes a part of some names.
func someOf[T any](g describer, describe func(name string) T, names ...string) map[string]T {
	table := map[string]T{}
	for _, name := range g.some(names...) {
		table[name] = describe(name)
	}
	return table
}

func (g describer) labels() []string { return slices.Sorted(maps.Keys(g.keys)) }

func (g describer) next() description.Description {
	g.addKey(*pick(g, "alpha", "beta.1", "Zoë's slot"))
	g.addKey(*pick(g, g.labels()...))

	d := description.Description{Slots: map[string]description.Slot{}, Policies: map[string]description.Policy{}, End: &struct{}{}}
	d.Settings = description.Settings{
		ClockLimit:     pick[description.Setting](g, "", "10s"),
		SessionIdle:    pick[description.Setting](g, "", "20m", "90m"),
		PackageLife:    pick[description.Setting](g, "", "48h"),
		Notice:         pick[description.Setting](g, "", `"Staff" only, s'il vous plaît`),
		RequirePasskey: new(description.Setting),
		Offline:        new(description.Setting),
	}
	d.People = someOf(g, g.person, "anna", "bert", "carl")
	d.Clients = someOf(g, g.client, description.PKCS11, description.Replicas)
	d.Destinations = someOf(g, g.destination, "nas", "usb")
	d.Recipients = someOf(g, g.recipient, "pki-team", "on-call")
	d.Applications = someOf(g, g.application, "database", "nginx")
	if len(d.Applications) == 2 {
		order := *pick(g, []string{"database", "nginx"}, []string{"nginx", "database"})
		*d.Applications[order[1]].After = order[:1]
	}

	for _, label := range g.labels() {
		d.Slots[label] = g.slot(label, slices.Sorted(maps.Keys(d.People)))
	}
	return d
}

func (g describer) addKey(slot string) {
	if g.keys[slot] == nil {
		g.keys[slot] = map[string]description.Key{}
	}

	key := description.Key{Purpose: new(model.UseOther)}
	key.Type = pick(g, "ec-p256", "ec-p384", "aes-256", "aes-256-wrap", "hmac-256")
	if *key.Type == "ec-p256" && *g.flag() {
		key.Decrypt = new(true)
	}
	g.keys[slot][fmt.Sprintf(*pick(g, "key-%d", "Key %d.0", `a/"b" %d`), len(g.keys[slot]))] = key
}

func (g describer) slot(label string, people []string) description.Slot {
	s := description.Slot{AllNodes: new(true), Mode: new(model.Generated), Domain: new(false), RotateDays: pick(g, 0, 90), Isolated: g.flag(),
		Keys: g.keys[label], Policies: map[string]description.Policy{}}
	s.Name = pick(g, "", "The "+label)
	s.Allow = pick(g, []string{model.UseNewOther, model.UseOther}, []string{model.UseNewOCSP, model.UseNewOther, model.UseOCSP, model.UseOther})
	s.Sync = description.Sync{SyncMode: pick(g, model.Automatic, model.OnApproval, description.Files), Types: &[]string{}, Most: new(0),
		Ready: pick(g, 0, 1), Data: new(false), Certificates: new(false), DeletionsAfter: new(0), NonExtractable: new(false)}
	if *s.SyncMode == model.Automatic {
		s.Types = new(g.some("EC", "RSA"))
		s.Most = pick(g, 0, 50)
		s.Data = g.flag()
		s.Certificates = g.flag()
	}

	s.Which = pick(g, model.AllAccounts, model.NoAccounts)
	if selected := g.some(people...); len(selected) > 0 {
		s.Which = new(model.SelectedAccounts)
		s.Selected = &selected
	}
	return s
}

func (g describer) person(name string) description.Person {
	roles := append([]string{model.Auditor}, g.some(model.BackupOperator, model.CryptoOfficer)...)
	for _, label := range g.some(g.labels()...) {
		roles = append(roles, model.CryptoUser+"="+label)
	}
	return description.Person{FullName: pick(g, "", name+" Müller"), Roles: &roles, Disabled: g.flag()}
}

// client returns a client that is named after its kind.
func (g describer) client(kind string) description.Client {
	c := description.Client{Kind: &kind, Slot: pick(g, g.labels()...), Purposes: &[]string{model.UseOther}, PerMinute: pick(g, 60, 600_000),
		Rights: new(append([]string{model.RightSign}, g.some(model.RightDecrypt, model.RightAES)...)), Record: g.flag()}
	if keys := g.some(slices.Sorted(maps.Keys(g.keys[*c.Slot]))...); len(keys) > 0 {
		c.Keys = &keys
	} else {
		c.AllKeys = new(true)
	}
	return c
}

func (g describer) application(string) description.Application {
	a := description.Application{Slots: &[]string{*pick(g, g.labels()...)}, AllNodes: new(true), After: &[]string{},
		Restart: new(model.RestartNone), Codes: new(model.DeliverNone)}
	if *g.flag() {
		a.Codes = new(model.DeliverFile)
		a.Owner = new("")
		a.Group = new("")
		a.Mode = pick(g, model.ModeOwner, model.ModeGroup)
		a.ManualCodes = g.flag()
	}
	return a
}

func (g describer) destination(name string) description.Destination {
	return description.Destination{Address: pick(g, destinationsIn(g.dir, name)...)}
}

func (g describer) recipient(name string) description.Recipient {
	return description.Recipient{Kind: new("mail"), To: new(append(g.some("a@example.com"), name+"@example.com")), From: new("keyferry@example.com"),
		SMTP: new(fmt.Sprint("127.0.0.1:", g.mailPort)), User: new(""), TLS: pick(g, "", "starttls"), Issuers: new(""),
		Severity: pick(g, "bad", "warn"), Approvals: g.flag(), KeyLabels: g.flag()}
}
