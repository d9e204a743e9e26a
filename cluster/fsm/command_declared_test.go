package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// notInRehearsal has the commands and acts that are no part of a restore. The rule needs no such list: it only shows that somebody has
// decided about each. A request for approval follows what it asks for, and act.begin its act.
var notInRehearsal = strings.Fields(`
	app.deliver app.put app.remove app.restart app.run app.turn
	audit.export audit.prune
	backup.card backup.card-gone backup.cards backup.carry backup.carry-end backup.create backup.drill backup.drilled backup.plan
	backup.proved backup.test backup.tested destination.remove destination.set restore.finish
	card.pin ceremony.attend custodian.card-gone
	certificate.change certificate.issue certificate.record certificate.request certificate.revoke
	cluster.create cluster.force cluster.rejoin seat.carry stolen.settle
	crl.confirm crl.import crl.merge crl.report crl.reserve crl.set crl.sign crl.stage crl.store crl.unwatch crl.watch
	destruction.withdraw destructions.forget keys.confirm-loss
	domain.create domain.remove-spare domain.replace domain.spare
	escrow.activate escrow.create escrow.default escrow.drop escrow.master escrow.master-gone escrow.put escrow.recover escrow.take
	export.close export.open key.export
	identity.rekey identity.renew identity.request identity.revive identity.sign node.identity owner.make owner.replace
	key.accept key.create key.describe key.freeze key.import key.order-change key.order-freeze key.prepare-import key.purpose
	key.remove-here key.restrict key.try-management import-key.record
	lease.extend lease.release lease.take lease.take-over settings.set
	notification.test recipient.remove recipient.set
	provider.remove provider.set account.bind account.groups
	risk.accept risk.lapse risk.withdraw
	signing.add signing.change signing.close signing.code signing.enroll signing.open signing.renew signing.resume signing.revoke
	slot.forget slot.rotate slot.rotation`)

// accessOfReports says why the commands that only nodes send give nobody access. No policy can hold those back, so the tables of
// TestNoWayAroundPolicies need not have them.
var accessOfReports = map[string]string{
	"it only records what has happened": `act.record note notices.record audit.sign app.run signing.report signing.use signing.contacts
		signing.copies signing.agent certificate.keep certificate.record package.undelivered export.adopt cluster.returned import-key.report risk.lapse`,
	"it is about backups, which need the recovery code": `backup.report backup.keys backup.drilled backup.tested backup.proved backup.rollback
		restore.expect restore.finish`,
	"access is decided when a token is admitted, whatever it holds":              `seat.report keys.report data.report certificate.report key.unmet escrow.verify`,
	"it withholds a role, or gives back one that a security officer has granted": `account.groups`,
	"it takes something away": `seat.leave key.destroyed key.abandon key.follow signing.end-period account.lock factor.used node.retire`,
	"it follows an act that was authorized": `domain.set key.order-freeze key.order-change certificate.order crl.reserve crl.stage crl.store crl.merge
		import-key.record domain.officers`,
	"it follows a command that was authorized": `node.admit node.connect owner.certified signing.enroll signing.renew crl.report app.turn`,
	"a node describes itself":                  `node.set`,
}

// statesAccess reports whether a table says which policies a command or act answers to, or why it needs none.
func statesAccess(name string) bool {
	for _, w := range ways() {
		if commands.ActName(w.cmd) == name {
			return true
		}
	}
	for _, reports := range accessOfReports {
		if slices.Contains(strings.Fields(reports), name) {
			return true
		}
	}
	return free[name] != ""
}

// rehearsalAllows asks the rule about a command without fields, or about an act.
func rehearsalAllows(name string) bool {
	var cmd commands.Command = &commands.BeginAct{Act: name}
	if kind, isCommand := commands.Kinds[name]; isCommand {
		cmd = kind.Make()
	}
	return rules.CheckRehearsal(asRehearsal(new(state.State)), cmd) == nil
}

// undeclared returns what is still to be said about a command or act.
func undeclared(name string) (open []string) {
	if !statesAccess(name) {
		open = append(open, "say which access it gives: in ways or free or, for a report, in accessOfReports")
	}

	followsContent := name == new(commands.RequestApproval).Kind() || name == new(commands.BeginAct).Kind()
	if !followsContent && rehearsalAllows(name) == slices.Contains(notInRehearsal, name) {
		open = append(open, "list it either in partOfRestore (../rules/rehearsal.go) or in notInRehearsal")
	}
	return open
}

func TestEachCommandAndActIsDeclared(t *testing.T) {
	names := append(cow.SortedKeys(commands.Kinds), begunActs(t)...)
	for _, name := range names {
		for _, task := range undeclared(name) {
			t.Errorf("%s: %s", name, task)
		}
	}

	listed := slices.Clone(notInRehearsal)
	for _, reports := range accessOfReports {
		for _, name := range strings.Fields(reports) {
			listed = append(listed, name)
			if may := commands.Kinds[name].May; may != model.MayReport && may != model.MayAdmit {
				t.Errorf("%s is no report", name)
			}
		}
	}
	for _, name := range listed {
		if !slices.Contains(names, name) {
			t.Errorf("nothing does %s", name)
		}
	}

	if open := undeclared("key.publish"); len(open) != 2 {
		t.Errorf("a new act is only asked to %q", open)
	}
}
