package explore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// These actions run one command with --node all. They judge it by what each node has afterwards, and not by what the job reports.

var (
	jobIncomplete = world.Kind{Name: "a command for all nodes has not had its effect on each node that could follow it"}
	jobHidesFault = world.Kind{Name: "a command for all nodes does not name the node on which it has failed"}
)

var jobActions = []action{
	{name: "renew-all", weight: 1, takes: aNode, ops: "StartJob RenewIdentity", run: renewAll,
		when: func(w *world.World, t world.Target) bool { return mayStartJob(w, t) && w.Owner != nil }},
	{name: "reload-all", weight: 1, takes: aNode, hows: []string{"valid", "one-invalid"}, ops: "StartJob Reload", when: mayStartJob, run: reloadAll},
	{name: "protect-all", weight: 1, takes: aNode, hows: []string{"present", "one-missing"}, ops: "StartJob SetProtection", run: protectAll,
		when: func(w *world.World, t world.Target) bool { return mayStartJob(w, t) && !w.TPMs }},
}

// mayStartJob leaves out policies, under which each node would ask for approval and the command would be repeated for all.
func mayStartJob(w *world.World, t world.Target) bool {
	return w.Program.Jobs && wholeCluster(w, t) && !w.HasPolicies()
}

// onAll runs a command for all nodes. The audit log must have its act once for each of those that it is to change.
func onAll(w *world.World, from *world.Machine, act string, changed []*world.Machine, args ...string) error {
	if _, err := w.Change(from, "", "", append(args, "--node", "all")...); err != nil {
		return err
	}

	expectActs(w, act, changed)
	return nil
}

// onAllBut is onAll for a command that must fail on one node, and still change the others.
func onAllBut(w *world.World, from, faulty *world.Machine, act string, args ...string) error {
	out, err := w.Typed(from, "", append(args, "--node", "all")...)
	if err != nil && !world.Refused(err) {
		return err
	}
	if err == nil || !strings.Contains(err.Error(), faulty.Name) {
		return w.Broken(jobHidesFault, "it cannot work on %s, but has printed %q, with the error %v", faulty.Name, out, err)
	}

	expectActs(w, act, w.Others(faulty))
	return nil
}

func expectActs(w *world.World, act string, changed []*world.Machine) {
	w.Changes = append(w.Changes, slices.Repeat([]string{act}, len(changed))...)
}

// awaitEach waits until a check passes for each machine.
func awaitEach(w *world.World, machines []*world.Machine, check func(*world.Machine) error) error {
	for _, m := range machines {
		if err := w.Eventually(func() error { return check(m) }); err != nil {
			return err
		}
	}
	return nil
}

type nodeIdentity struct {
	Node, Key   string
	Certificate struct{ State, Fingerprint string }
}

// identitiesOn returns the identities of all nodes as one of them lists them, by name.
func identitiesOn(m *world.Machine) (map[string]nodeIdentity, error) {
	var list struct{ Nodes []nodeIdentity }
	if err := m.Get("/identity", &list); err != nil {
		return nil, err
	}

	byName := map[string]nodeIdentity{}
	for _, n := range list.Nodes {
		byName[n.Node] = n
	}
	return byName, nil
}

// renewAll requires that all nodes learn a new certificate of each, for the key that it had.
func renewAll(w *world.World, t world.Target) error {
	before, err := identitiesOn(t.M)
	if err != nil {
		return err
	}
	if err := onAll(w, t.M, "identity.renew", w.Members, "identity", "renew"); err != nil {
		return err
	}
	return awaitEach(w, w.Members, func(m *world.Machine) error { return checkRenewed(w, m, before) })
}

func checkRenewed(w *world.World, m *world.Machine, before map[string]nodeIdentity) error {
	after, err := identitiesOn(m)
	if err != nil {
		return err
	}

	for name, was := range before {
		now := after[name]
		if now.Key != was.Key || now.Certificate.Fingerprint == was.Certificate.Fingerprint || now.Certificate.State != "valid" {
			return w.Broken(jobIncomplete, "%s lists %+v after the renewal, and it was %+v before", m.Name, now, was)
		}
	}
	return nil
}

// reloadAll lets the file of each node allow a directory of its own, and then takes that back. An invalid file must change nothing.
func reloadAll(w *world.World, t world.Target) error {
	changed := w.Members
	for _, m := range w.Members {
		if err := editAllowed(w, m, fmt.Sprintf("%q, ", ownShare(m))); err != nil {
			return err
		}
	}

	var err error
	if t.How == "one-invalid" {
		faulty := w.Other(t.M)
		changed = w.Others(faulty)
		err = cmp.Or(editAllowed(w, faulty, "[ "), onAllBut(w, t.M, faulty, "node.configure", "reload"))
	} else {
		err = onAll(w, t.M, "node.configure", changed, "reload")
	}
	if err == nil {
		err = checkOwnShares(w, changed)
	}

	w.Note("Each node gets its earlier configuration file.")
	for _, m := range w.Members {
		err = cmp.Or(err, w.Configure(m))
	}
	if err != nil {
		return err
	}

	if err := onAll(w, t.M, "node.configure", changed, "reload"); err != nil {
		return err
	}
	return checkOwnShares(w, nil)
}

func ownShare(m *world.Machine) string { return m.Path("share") }

// editAllowed inserts text at the beginning of allowed_addresses in the configuration file of a node.
func editAllowed(w *world.World, m *world.Machine, text string) error {
	const list = "allowed_addresses = ["
	content, err := os.ReadFile(m.Path("keyferry.toml"))
	if err != nil {
		return err
	}

	w.Note("%s: the configuration now has %s%s…", m.Name, list, text)
	return os.WriteFile(m.Path("keyferry.toml"), []byte(strings.Replace(string(content), list, list+text, 1)), 0o600)
}

// checkOwnShares requires that only these nodes allow their own directory, and that all allow what they always do.
func checkOwnShares(w *world.World, allowing []*world.Machine) error {
	return awaitEach(w, w.Members, func(m *world.Machine) error {
		var now struct {
			Allowed []string `json:"allowed_addresses"`
		}
		if err := m.Get("/backups/destinations", &now); err != nil {
			return err
		}

		if slices.Contains(now.Allowed, ownShare(m)) != slices.Contains(allowing, m) || !slices.Contains(now.Allowed, w.Share()) {
			return w.Broken(jobIncomplete, "%s allows %q after the reload", m.Name, now.Allowed)
		}
		return nil
	})
}

// protectAll gives each machine a TPM, and has it protect the node key. The nodes must then start again without a person.
func protectAll(w *world.World, t world.Target) error {
	w.TPMs = true
	if err := cmp.Or(restart(w, "stop", w.Members...), w.Settle()); err != nil {
		return err
	}

	codes := generatedCodes(w)
	plain := w.Members
	if t.How == "one-missing" {
		plain = []*world.Machine{w.Other(t.M)}
		if err := protectWithout(w, t.M, plain[0]); err != nil {
			return err
		}
	}

	if err := onAll(w, t.M, "node.protect", plain, "protect", "tpm"); err != nil {
		return err
	}
	if err := checkProtected(w, w.Members); err != nil {
		return err
	}
	if err := awaitEach(w, w.Members, func(m *world.Machine) error { return checkNewCodes(w, m, codes) }); err != nil {
		return err
	}
	return cmp.Or(restart(w, "kill", w.Members...), checkProtected(w, w.Members))
}

// protectWithout runs the command while the TPM of one machine is gone.
func protectWithout(w *world.World, from, faulty *world.Machine) error {
	if err := w.RemoveTPM(faulty); err != nil {
		return err
	}
	if err := onAllBut(w, from, faulty, "node.protect", "protect", "tpm"); err != nil {
		return err
	}
	if err := checkProtected(w, w.Others(faulty)); err != nil {
		return err
	}
	return w.StartTPM(faulty)
}

// checkProtected requires that all node keys are open, and that only these nodes have theirs in a TPM and in no plain file.
func checkProtected(w *world.World, protected []*world.Machine) error {
	return awaitEach(w, w.Members, func(m *world.Machine) error {
		var status struct {
			Sealing struct{ Protector, Sealed string }
		}
		if err := m.Get("/status", &status); err != nil {
			return err
		}

		_, err := os.Stat(m.Path("data/node.key"))
		inFile := !errors.Is(err, fs.ErrNotExist)
		want := slices.Contains(protected, m)
		if status.Sealing.Sealed != "" || (status.Sealing.Protector == "tpm") != want || inFile == want {
			return w.Broken(jobIncomplete, "%s says %+v, and has its node key in a plain file: %t", m.Name, status.Sealing, inFile)
		}
		return nil
	})
}

// generatedCodes returns the codes of the open tokens whose code the node has chosen.
func generatedCodes(w *world.World) map[world.Place]string {
	codes := map[world.Place]string{}
	for _, m := range w.Members {
		for slot, s := range m.Seats {
			if s.Mode == "generated" && m.Open(slot) {
				codes[world.Place{Node: m.Name, Slot: slot}] = s.Code
			}
		}
	}
	return codes
}

// checkNewCodes requires that the tokens of a machine now take other codes than those that its earlier node key could open.
func checkNewCodes(w *world.World, m *world.Machine, earlier map[world.Place]string) error {
	if _, err := m.ReadTokens(); err != nil {
		return err
	}

	for slot, s := range m.Seats {
		if code, generated := earlier[world.Place{Node: m.Name, Slot: slot}]; generated && s.Code == code {
			return w.Broken(jobIncomplete, "slot %s on %s still has the code from before the TPM", slot, m.Name)
		}
	}
	return nil
}
