package fsm

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/internal/cow"
)

// withMarkers sets each text field of a command, and of its structs, to its path, such as "Of.Slot". It returns those paths.
func withMarkers(cmd commands.Command) (_ commands.Command, paths []string) {
	var fill func(prefix string, v reflect.Value)
	fill = func(prefix string, v reflect.Value) {
		for f, value := range v.Fields() {
			path := prefix + f.Name
			switch {
			case !f.IsExported():
				continue
			case f.Type.Kind() == reflect.String:
				value.SetString(path)
			case f.Type == reflect.TypeFor[[]string]():
				value.Set(reflect.ValueOf([]string{path}))
			case f.Type == reflect.TypeFor[model.List[string]]():
				value.Set(reflect.ValueOf(model.ListOf(path)))
			case f.Type.Kind() == reflect.Struct:
				fill(path+".", value)
				continue
			default:
				continue
			}

			paths = append(paths, path)
		}
	}

	fill("", reflect.ValueOf(cmd).Elem())
	return cmd, paths
}

// outOfScope has the fields whose names suggest that a scope has them, and why it does not.
var outOfScope = map[string]string{
	"act.begin Scope.Slots": "for the audit log only", "act.begin Scope.Keys": "likewise",
	"cluster.create Node.Key": "an identity", "node.admit Node.Key": "an identity", "node.set Node.Key": "an identity",
	"node.identity Key": "an identity", "node.retire Key": "an identity", "owner.certified Key": "an identity", "custodian.put Key": "of a person",
	"signing.add Client.Keys": "names; see Approval.ClientKeys", "signing.change Keys": "likewise",
	"invite.add Node":    "the next machine of that name",
	"seat.put Seat.Node": "the sender", "package.receipt Receipt.Node": "the sender", "escrow.put Escrowed.Node": "the sender",
	"backup.drilled Drill.Node": "the sender", "certificate.keep Record.Node": "the sender", "certificate.order Order.Node": "the sender",
	"backup.proved File.Node":                "the node that created the backup, which may have left",
	"destination.set Destination.Saved.Node": "the sender", "recipient.set Recipient.Saved.Node": "the sender",
	"provider.set Provider.Saved.Node": "the sender",
	"backup.rollback Later.Node":       "the signer of a backup", "backup.rollback Later.Key": "an identity",
	"seat.put Officer.Key": "a wrapped PIN", "seat.carry Officer.Key": "likewise", "seat.carry Domain.Node": "it may have left",
}

func TestScopesHaveWhatCommandsName(t *testing.T) {
	unused := cow.SortedKeys(outOfScope)
	for _, kind := range cow.SortedKeys(commands.Kinds) {
		cmd, paths := withMarkers(commands.Kinds[kind].Make())
		r := rules.Of(cmd)
		declared := map[string][]string{"Slot": append(r.Slots, r.Slot), "Key": r.Keys, "Node": r.Nodes}
		for _, path := range paths {
			list, matters := declared[strings.TrimSuffix(path[strings.LastIndex(path, ".")+1:], "s")]
			name := kind + " " + path
			if matters && !slices.Contains(list, path) {
				if outOfScope[name] == "" {
					t.Errorf("%s: add the field to the scope in its rules, or say in outOfScope why not", name)
				}
				unused = slices.DeleteFunc(unused, func(other string) bool { return other == name })
			}
		}

		if g := model.Permissions[commands.Kinds[kind].May]; r.Scriptable && g.InPerson && kind != "account.end-sessions" {
			t.Errorf("%s is scriptable, but its permission is not for API tokens", kind)
		}
	}

	if len(unused) > 0 {
		t.Errorf("outOfScope no longer needs %q", unused)
	}
}

// plainActs have no effects beyond those that rules.Of derives from their fields.
var plainActs = strings.Fields(`app.deliver app.restart audit.accept-gap audit.export audit.import audit.prune
	backup.ask-cards backup.create backup.drill backup.open backup.read-card backup.test card.answer card.pin certs.obey certs.take cluster.rejoin
	ceremony.attend cluster.leave custody.ask-card custody.request data.take domain.create domain.join domain.relock domain.remove-spare domain.replace domain.spare
	escrow.create escrow.recover escrow.take key.change-here key.end-import key.prepare-import
	identity.code identity.rekey identity.renew identity.request identity.revive identity.sign key.destroy-here key.freeze-here key.protect key.seal key.try-management
	module.change module.register module.reload module.remove node.configure node.locate node.protect node.unseal notification.test owner.make
	seat.remove session.end slot.activate slot.change-code slot.create slot.deactivate slot.prepare slot.rotate slot.share slot.test slot.try-code`)

func TestActsAreDeclared(t *testing.T) {
	begun := begunActs(t)
	declared := append(cow.SortedKeys(rules.ActEffects), plainActs...)
	for _, act := range slices.Concat(begun, declared) {
		if !slices.Contains(declared, act) {
			t.Errorf("declare the effects of the act %s in rules.ActEffects, or list it in plainActs", act)
		} else if !slices.Contains(begun, act) {
			t.Errorf("nothing begins the act %s", act)
		}
	}
}

// A type switch over commands is a list that the next command is missing from. A literal of rules could leave out an answer.
func TestNoListsOfCommands(t *testing.T) {
	pattern := regexp.MustCompile(`(cmd|command|Requested\(\w+\))\.\(type\)|\bRules\{`)
	var found []string
	for _, f := range sourceFiles(t) {
		source, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		if pattern.Match(source) {
			found = append(found, f)
		}
	}

	want := []string{"../state/access_effects_legacy.go", "../state/outbound.go", "../state/protocol.go", "../state/signing_agents.go",
		"../rules/command_rules.go", "../rules/conditions.go", "../rules/of.go", "../rules/replaces.go", "../fsm/apply.go"}
	if !slices.Equal(found, want) {
		t.Errorf("commands are classified in %q, want only %q: declare it with personal, scriptable or report", found, want)
	}
}

// The switches that choose a command's functions are not checked by the compiler. Both panic for a command that they lack.
func TestEachCommandHasRulesAndAnEffect(t *testing.T) {
	for _, file := range []string{"../rules/of.go", "apply.go"} {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		for name, kind := range commands.Kinds {
			if !strings.Contains(string(source), fmt.Sprintf("\tcase %T:\n", kind.Make())) {
				t.Errorf("%s lacks the command %s", file, name)
			}
		}
	}
}
