package explore

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// An action is something that a person, a client or another program does.
type action struct {
	name   string
	weight int      // how often it is chosen, relative to the others that are possible
	takes  params   // the arguments of its steps
	hows   []string // its variants; one that is listed twice is chosen twice as often
	ops    string   // the operations of the API that it calls, separated by spaces

	when func(w *world.World, t world.Target) bool  // the precondition; nil if there is none
	run  func(w *world.World, t world.Target) error // acts, and updates the record
}

// params is the set of arguments that the steps of an action have.
type params int

const (
	aNode     params = 1 << iota // a member that is running
	anyNode                      // any name of a node
	aSlot                        // a slot
	aClient                      // the name of a signing client
	aKey                         // a key, which implies its slot
	aNumber                      // Step.Fresh
	seatOfKey = aNode | aKey
	aSeat     = aNode | aSlot
)

// The tables are set by init, because some actions consist of others. plainActions are those of the histories with defaults.
var actions, plainActions []action

func init() {
	plainActions = defaultActions()
	actions = slices.Concat(keyActions, wrappedImportActions,
		programActions, clientActions, replicaActions, onNodesActions, recordActions, grantActions(), closingActions(), purposeActions(), slotActions,
		peopleActions, teamActions, tokenActions, backupActions, carriedActions, outboundActions, nodeActions(), machineActions(), domainActions, crlActions,
		custodianActions, cardActions, escrowActions, exportActions, watchActions(), riskActions, trialActions, sealingActions, scriptActions, placeholderActions,
		existingCAActions, jobActions, companyActions, returnActions(), restoreActions(), wholeActions())
}

// actionsOf returns the actions of which a random history consists.
func actionsOf(c world.Conditions) []action {
	if c.Defaults {
		return plainActions
	}
	return actions
}

func actionNamed(name string) *action {
	for _, table := range [][]action{actions, plainActions} {
		if i := slices.IndexFunc(table, func(a action) bool { return a.name == name }); i >= 0 {
			return &table[i]
		}
	}
	return nil
}

// resolve looks up the arguments of a step, and reports whether it is possible now.
func resolve(w *world.World, s world.Step) (world.Target, bool) {
	a := actionNamed(s.Action)
	t := world.Target{Step: s, M: w.Member(s.Node), K: w.Key(s.Key)}
	if (a.takes&aNode != 0 && (t.M == nil || !t.M.Running())) || (a.takes&aKey != 0 && t.K == nil) {
		return t, false
	}
	if t.K != nil {
		t.Slot = t.K.Slot
	}
	// A token that has failed can only be repaired or removed.
	if t.M != nil && t.M.Failed(t.Slot) && s.Action != "repair-token" && s.Action != "remove-slot" {
		return t, false
	}
	return t, fits(w, t) && (a.when == nil || a.when(w, t))
}

var errSkipped = errors.New("the step is not possible now")

// do carries out a step, and waits until the cluster has settled. The promises also hold after a refusal.
func do(w *world.World, s world.Step) error {
	targets := targets(w, s)
	if len(targets) == 0 {
		return errSkipped
	}
	if disturbs(s.Action) {
		w.Reviews.Disturbed++
		defer func() { w.Reviews.Disturbed-- }()
	}

	w.Note("# %s", s)
	w.Reviews.Raced = len(targets) > 1
	err := together(w, actionNamed(s.Action), targets)
	if w.Ended || w.Defaults || (err != nil && !world.Refused(err)) {
		return err
	}
	return cmp.Or(check(w, targets[0]), err)
}

// check waits until the cluster has settled after a step, compares its effects with its dry runs, and tries who has access.
func check(w *world.World, t world.Target) error {
	if err := readmit(w); err != nil {
		return err
	}
	if err := w.Settle(); err != nil {
		return err
	}
	if err := w.CheckReviews(t); err != nil {
		return err
	}
	if err := w.FollowNodeAgents(); err != nil {
		return err
	}
	return w.CheckAccess(t)
}

// candidates returns the steps of an action that are possible now.
func candidates(w *world.World, a action, fresh int) (list []world.Step) {
	nodes := []string{""}
	slots := []string{""}
	clients := []string{""}
	keys := []int{0}
	hows := []string{""}
	if a.takes&(aNode|anyNode) != 0 {
		nodes = world.NodeNames
	}
	if a.takes&aSlot != 0 {
		slots = world.SlotNames
	}
	if a.takes&aClient != 0 {
		clients = world.ClientNames
	}

	if a.takes&aKey != 0 {
		keys = nil
		for _, k := range w.Keys {
			keys = append(keys, k.Number)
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
						list = append(list, world.Step{Action: a.name, Node: node, Slot: slot, Client: client, Key: key, Fresh: fresh, How: how})
					}
				}
			}
		}
	}

	return slices.DeleteFunc(list, func(s world.Step) bool { _, possible := resolve(w, s); return !possible })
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
		c.slot = world.SlotNames[min(1, c.random.IntN(4))]
		c.node = world.NodeNames[c.random.IntN(len(world.NodeNames))]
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
func (c *chooser) next(w *world.World, number int) world.Step {
	if number > 2 && c.random.IntN(6) > 0 {
		if s, found := c.themed(w, number); found {
			return s
		}
	}

	chosen := world.Step{Action: "mend", Fresh: number}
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
		if list := candidates(w, a, number); len(list) > 0 && weight > 0 {
			if total += weight; c.random.IntN(total) < weight {
				chosen = c.pick(w, list)
			}
		}
	}

	return chosen
}

// nextPlain returns a step of a history with defaults.
func (c *chooser) nextPlain(w *world.World, number int) world.Step {
	var chosen world.Step
	total := 0
	for _, a := range plainActions {
		if list := candidates(w, a, number); len(list) > 0 && a.weight > 0 {
			if total += a.weight; c.random.IntN(total) < a.weight {
				chosen = list[c.random.IntN(len(list))]
			}
		}
	}
	return chosen
}

// ending returns the restore with which a history ends. Two in three compare protections, if the program can take part in that.
func (c *chooser) ending(w *world.World, number int) world.Step {
	compared := candidates(w, *actionNamed(comparedRestore), number)
	if len(compared) == 0 || c.random.IntN(3) == 0 {
		return world.Step{Action: "restore-cluster", Fresh: number}
	}
	return compared[c.random.IntN(len(compared))]
}

// disturbs reports whether an action is a fault or a recovery. The keys and grants that it takes or brings back are in no dry run.
func disturbs(name string) bool {
	others := []string{"fail-token", "repair-token", "force-recovery", "force-lagging-node", "return-node", "give-way", "restore-cluster", comparedRestore}
	return slices.Contains(others, name) || slices.ContainsFunc(machineActions(), func(a action) bool { return a.name == name })
}
