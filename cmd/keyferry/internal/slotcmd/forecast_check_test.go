package slotcmd

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

func TestRestartObjections(t *testing.T) {
	problem := func(severity string) func(*restartInputs) {
		return func(f *restartInputs) {
			if err := json.Unmarshal([]byte(`[{"severity":"`+severity+`","text":"The disk is full."}]`), &f.status.Problems); err != nil {
				t.Fatal(err)
			}
		}
	}

	for _, c := range []struct {
		name   string
		change func(*restartInputs)
		says   string // "" if it is harmless
	}{
		{"all is well", func(*restartInputs) {}, ""},
		{"the same version", func(f *restartInputs) { f.program = f.status.Version }, ""},
		{"not a member", func(f *restartInputs) {
			f.status.Member = false
			f.status.Quorum = false
		}, ""},
		{"a warning", problem("warn"), ""},
		{"a problem", problem("bad"), "disk is full"},
		{"a downgrade", func(f *restartInputs) { f.status.Version = "v1.10.0" }, "is older"},
		{"a daemon that was built by hand", func(f *restartInputs) { f.status.Version = "b7f3075" }, "not known whether"},
		{"an early version on the only node", func(f *restartInputs) { f.status.Version = "v1.1.0" }, ""},
		{"an early version in a cluster", func(f *restartInputs) {
			f.status.Version = "v1.1.0"
			f.status.Nodes = make([]api.NodeStatus, 3)
		}, "stop all nodes"},
		{"sealed", func(f *restartInputs) { f.status.Member, f.status.Sealing.Sealed = false, "no passphrase" }, "is sealed"},
		{"a passphrase", func(f *restartInputs) { f.status.Sealing.Protector = model.ByPassphrase }, "stays sealed"},
		{"a passphrase, not a member", func(f *restartInputs) { f.status.Member, f.status.Sealing.Protector = false, model.ByPassphrase }, "stays sealed"},
		{"a passphrase file", func(f *restartInputs) { f.status.Sealing.Protector = model.ByCredential }, "still opens"},
		{"a TPM", func(f *restartInputs) { f.status.Sealing.Protector = model.ByTPM }, "still opens"},
		{"a closed slot", func(f *restartInputs) { f.forecast.Slots[0].Opens = false }, "Slot ca stays closed"},
		{"an application", func(f *restartInputs) { f.forecast.Apps = []coverage.AppForecast{{App: "ejbca"}} }, "ejbca"},
		{"no majority", func(f *restartInputs) { f.status.Quorum = false }, "no majority"},
		{"the last vote", func(f *restartInputs) { f.forecast.Quorum = "While it is offline: 1 of 2" }, "needs this node"},
		{"a doubt", func(f *restartInputs) { f.forecast.Doubt = "last report" }, "last report"},
		{"a job", func(f *restartInputs) { f.jobs[0].State = acts.JobRunning }, "job"},
		{"a person's HSM test", func(f *restartInputs) { f.jobs[0] = acts.Job{Kind: "test", State: acts.JobRunning} }, "job"},
		{"the node's own HSM test", func(f *restartInputs) {
			f.jobs[0] = acts.Job{Kind: "test", State: acts.JobRunning, Actor: model.Actor{Kind: model.ByNode}}
		}, ""},
	} {
		f := restartInputs{
			program:  "v1.2.1-0.20261226091011-68a46f8b1234",
			status:   api.Status{Version: "v1.2.0", Member: true, Quorum: true, Sealing: nodekey.Sealing{Protector: model.ByFile}},
			forecast: coverage.Forecast{Slots: []coverage.SlotForecast{{Slot: "ca", Opens: true}}},
			jobs:     []acts.Job{{State: acts.JobDone}},
		}
		c.change(&f)
		got := f.objections()
		if (c.says == "" && len(got) != 0) || (c.says != "" && (len(got) != 1 || !strings.Contains(got[0], c.says))) {
			t.Errorf("%s: %q, want %q", c.name, got, c.says)
		}
	}
}
