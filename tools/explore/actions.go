package explore

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
)

// An action is something that a person, a client or another program does.
type action struct {
	name   string
	weight int      // how often it is chosen, relative to the others that are possible
	takes  params   // the arguments of its steps
	hows   []string // its variants; one that is listed twice is chosen twice as often
	ops    string   // the operations of the API that it calls, separated by spaces

	when func(w *world, t target) bool  // the precondition; nil if there is none
	run  func(w *world, t target) error // acts, and updates the record
}

// params is the set of arguments that the steps of an action have.
type params int

const (
	aNode     params = 1 << iota // a member that is running
	anyNode                      // any name of a node
	aSlot                        // a slot
	aClient                      // the name of a signing client
	aKey                         // a key, which implies its slot
	aNumber                      // step.fresh
	seatOfKey = aNode | aKey
	aSeat     = aNode | aSlot
)

// A target is a step with its arguments looked up.
type target struct {
	step
	m *machine // nil if the node is not a member
	k *key
}

// actions is set by init, because some actions consist of others.
var actions []action

func init() {
	actions = slices.Concat(keyActions, wrappedImportActions,
		programActions, clientActions, replicaActions, onNodesActions, recordActions, grantActions(), closingActions(), purposeActions(), slotActions,
		peopleActions, teamActions, tokenActions, backupActions, carriedActions, outboundActions, nodeActions(), machineActions(), domainActions, crlActions,
		custodianActions, cardActions, escrowActions, exportActions, trialActions, sealingActions, scriptActions, placeholderActions,
		existingCAActions, returnActions(), restoreActions(), wholeActions())
}

func actionNamed(name string) *action {
	if i := slices.IndexFunc(actions, func(a action) bool { return a.name == name }); i >= 0 {
		return &actions[i]
	}
	return nil
}

// resolve looks up the arguments of a step, and reports whether it is possible now.
func (w *world) resolve(s step) (target, bool) {
	a := actionNamed(s.action)
	t := target{step: s, m: w.member(s.node), k: w.key(s.key)}
	if (a.takes&aNode != 0 && (t.m == nil || !t.m.running())) || (a.takes&aKey != 0 && t.k == nil) {
		return t, false
	}
	if t.k != nil {
		t.slot = t.k.slot
	}
	// A token that has failed can only be repaired or removed.
	if t.m != nil && t.m.failed(t.slot) && s.action != "repair-token" && s.action != "remove-slot" {
		return t, false
	}
	return t, w.fits(t) && (a.when == nil || a.when(w, t))
}

var errSkipped = errors.New("the step is not possible now")

// do carries out a step, and waits until the cluster has settled. The promises also hold after a refusal.
func (w *world) do(s step) error {
	targets := w.targets(s)
	if len(targets) == 0 {
		return errSkipped
	}
	if disturbs(s.action) {
		w.reviews.disturbed++
		defer func() { w.reviews.disturbed-- }()
	}

	w.note("# %s", s)
	w.reviews.raced = len(targets) > 1
	err := w.together(actionNamed(s.action), targets)
	if w.ended || (err != nil && !refused(err)) {
		return err
	}
	return cmp.Or(w.check(targets[0]), err)
}

// check waits until the cluster has settled after a step, compares its effects with its dry runs, and tries who has access.
func (w *world) check(t target) error {
	if err := w.readmit(); err != nil {
		return err
	}
	if err := w.settle(); err != nil {
		return err
	}
	if err := w.checkReviews(t); err != nil {
		return err
	}
	if err := w.followNodeAgents(); err != nil {
		return err
	}
	return w.checkAccess(t)
}

// candidates returns the steps of an action that are possible now.
func (w *world) candidates(a action, fresh int) (list []step) {
	nodes := []string{""}
	slots := []string{""}
	clients := []string{""}
	keys := []int{0}
	hows := []string{""}
	if a.takes&(aNode|anyNode) != 0 {
		nodes = nodeNames
	}
	if a.takes&aSlot != 0 {
		slots = slotNames
	}
	if a.takes&aClient != 0 {
		clients = clientNames
	}

	if a.takes&aKey != 0 {
		keys = nil
		for _, k := range w.keys {
			keys = append(keys, k.number)
		}
	}

	if a.takes&aNumber == 0 {
		fresh = 0
	}
	if a.hows != nil {
		hows = a.hows
	}

	for _, node := range nodes {
		for _, slot := range slots {
			for _, client := range clients {
				for _, key := range keys {
					for _, how := range hows {
						list = append(list, step{a.name, node, slot, client, key, fresh, how})
					}
				}
			}
		}
	}

	return slices.DeleteFunc(list, func(s step) bool { _, possible := w.resolve(s); return !possible })
}

// A chooser picks the steps of one history. It leaves some actions out and favors others, because an even mix rarely gets deep into
// any feature, and some actions undo the conditions that others need.
type chooser struct {
	random  *rand.Rand
	weights []int // for each action

	theme      []string // empty for a history without one
	phase      int      // the position in theme, which repeats
	slot, node string   // those that it prefers
	key        int      // the last one chosen
}

func newChooser(seed uint64) *chooser {
	c := &chooser{random: rand.New(rand.NewPCG(seed, 0))}
	n := int(seed % 10)
	if n < len(themes) {
		c.theme = themes[n]
		// The second slot is preferred in three of four histories, because only it has generated codes and a domain.
		c.slot = slotNames[min(1, c.random.IntN(4))]
		c.node = nodeNames[c.random.IntN(len(nodeNames))]
	}

	for _, a := range actions {
		factor := []int{0, 1, 1, 3}[c.random.IntN(4)]
		if n > len(themes) && aboutAccess(a) {
			factor = 4 + 2*factor
		}
		c.weights = append(c.weights, a.weight*factor)
	}
	return c
}

// aboutAccess reports whether seeds that end in 9 favor an action. Faults of access need several such steps, and few others.
func aboutAccess(a action) bool {
	others := []string{"client-create", "import-certificate", "stop-node", "force-lagging-node", "declare-stolen", "set-role", "create-token",
		"grant-on-nodes"}
	return slices.Contains(others, a.name) ||
		slices.ContainsFunc(slices.Concat(grantActions(), closingActions(), purposeActions()), func(o action) bool { return o.name == a.name })
}

// next returns the step with a number. The first ones create keys.
func (c *chooser) next(w *world, number int) step {
	if number > 2 && c.random.IntN(6) > 0 {
		if s, found := c.themed(w, number); found {
			return s
		}
	}

	chosen := step{action: "mend", fresh: number}
	total := 0
	for i, a := range actions {
		weight := c.weights[i]
		switch {
		case a.name == "create-key":
			weight = max(weight, a.weight)
		case number <= 2:
			continue
		}
		// Weighted reservoir sampling: each possible action ends up chosen in proportion to its weight.
		if list := w.candidates(a, number); len(list) > 0 && weight > 0 {
			if total += weight; c.random.IntN(total) < weight {
				chosen = c.pick(w, list)
			}
		}
	}

	return chosen
}

// ending returns the restore with which a history ends. Two in three compare protections, if the program can take part in that.
func (c *chooser) ending(w *world, number int) step {
	compared := w.candidates(*actionNamed(comparedRestore), number)
	if len(compared) == 0 || c.random.IntN(3) == 0 {
		return step{action: "restore-cluster", fresh: number}
	}
	return compared[c.random.IntN(len(compared))]
}
