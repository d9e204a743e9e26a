package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd"
)

// testErrors requires that diff finds the errors of a file, and that apply then creates nothing.
func (p deployment) testErrors() {
	before := p.export()
	for text, want := range map[string]string{
		"keys.a = { type = 'ec-p385' }":                     `type "ec-p385" is not known`,
		"keys.a = { purpose = 'tls' }":                      `purpose "tls" is not known`,
		"allow = ['others']":                                `"others" is not known`,
		"sync_types = ['DSB']":                              `"DSB" is not known`,
		"policies.'key.destroy' = { needs = 99 }":           "the number of approvals",
		"[people.ana]\nroles = ['auditer']":                 `role "auditer" is not known`,
		"[clients.a]\nslot = 'typo'\nrights = ['sing']":     `"sing" is not known`,
		"[applications.a]\nslots = ['typo']\ncodes = 'fil'": `"fil" is not known`,
		"[recipients.a]\nto = ['not a mail']":               "is not a mail address",
	} {
		for _, verb := range []string{"diff", "apply"} {
			changes := p.report(verb, "[slots.typo]\n"+text).Changes
			if !slices.ContainsFunc(changes, func(c describecmd.Change) bool { return c.State == "refused" && strings.Contains(c.Reason, want) }) {
				p.t.Errorf("%s of %q: %+v", verb, text, changes)
			}
		}
	}
	if after := p.export(); after != before {
		p.t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}

	p.requireAllKeyTypes()

	const elsewhere = "[recipients.a]\nto = ['a@example.com']\nfrom = 'b@example.com'\nsmtp = '127.0.0.2:25'\n"
	p.requireSaid(p.report("diff", elsewhere).Changes[0].Reason, "may not use this address")

	out, _ := p.run("diff", p.file("[end]\n[settings]\nsession_idle = 21\n[destinations.far]\naddress = 'sftp://me@127.0.0.1/backups'\n"))
	p.requireSaid(out, `-> "21m"`, "authorized_keys")
	p.requireSaid(p.report("diff", "[slots.'keyferry-admin']\n").Changes[0].Reason, "no_backup = true")

	_, err := p.run("apply", p.file("[end]\n[people]\n"), "--prune")
	p.requireSaid(fmt.Sprint(err), "move it there")
	if out, err := p.run("export", "-o", "json"); out != "" || base.ExitStatus(err) != base.ExitUsage {
		p.t.Errorf("export as JSON: %v\n%s", err, out)
	}
}

// requireAllKeyTypes requires that a new slot can be described with each type of key that a token offers.
func (p deployment) requireAllKeyTypes() {
	types, err := api.ListKeyTypes.Call(p.t.Context(), api.NewSocketClient(p.socket), api.SlotRef{Slot: "web"})
	if err != nil || len(types) == 0 {
		p.t.Fatal(types, err)
	}

	text := "[slots.typo]\n"
	for _, t := range types {
		text += fmt.Sprintf("keys.%s = { type = '%[1]s' }\n", t.Name)
	}
	for _, c := range p.report("diff", text).Changes {
		if c.State == "refused" {
			p.t.Errorf("%+v", c)
		}
	}
}
