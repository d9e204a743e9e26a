package plan

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
)

func (c Cluster) describeSlot(s model.Slot) (string, description.Slot) {
	return s.Label, description.Slot{
		AllNodes:   new(len(lacking(s, c.Nodes)) == 0),
		Mode:       new(slots.ModeName(slots.UsualMode(s.Seats, false))),
		Domain:     new(s.Domain.ID != ""),
		Purposes:   describePurposes(s.Settings),
		Sync:       describeSync(s.Sync),
		RotateDays: &s.RotateEvery,
		Accounts:   describeAccounts(s.Settings),
		Isolated:   &s.Isolated,
		Policies:   describePolicies(s.Label, s.Policies),
	}
}

// lacking returns those of some nodes that have no token in a slot.
func lacking(s model.Slot, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		_, has := s.Seats[node]
		return has
	})
}

// The topics of a slot. Keys and programs wait until it is ready, so that none is created without the slot's protections.
func slotExists(label string) string { return "slot exists/" + label }
func slotReady(label string) string  { return "slot ready/" + label }

func slotTopics(labels ...string) (topics []string) {
	for _, label := range labels {
		topics = append(topics, slotExists(label), slotReady(label))
	}
	return topics
}

func (p *planner) planSlots() {
	for label, want := range inOrder(p.want.Slots) {
		slot := p.cluster.slot(label)
		if len(slot.Seats) == 0 {
			p.add(p.newSlot(label, want))
		} else {
			p.planTokens(slot, want)
			p.planProtection(label, withPreset(want))
			p.planSlotSettings(slot, withPreset(want))
		}

		p.planKeys(label, want.Keys)
		p.planPolicies(label, slot.Policies, want.Policies)
	}

	if labels := undescribed(p.have.Slots, p.want.Slots); p.prune && len(labels) > 0 {
		p.note("The file lacks these slots, which stay with their keys and policies: %s.", text.Some(labels, 10))
	}
}

// withPreset adds the settings that "for" stands for.
func withPreset(s description.Slot) description.Slot {
	preset, named := presets.Named(value(s.For))
	if !named {
		return s
	}

	s.Mode = cmp.Or(s.Mode, &preset.Mode)
	s.SyncMode = cmp.Or(s.SyncMode, &preset.Sync)
	s.Allow = cmp.Or(s.Allow, &preset.Uses)
	if (slots.Request{For: preset.Name, WithDomain: s.Domain, NonExtractable: value(s.NonExtractable)}).PresetWantsDomain() {
		s.Domain = new(true)
	}
	return s
}

// optionsInFile translates the advice of refusals, which is for the command line.
const optionsInFile = "In the file, an option such as --no-backup or --domain=false is a line of the slot: no_backup = true, or domain = false."

// newSlot returns the step that creates the first token. The other tokens and the settings are steps of later plans, because each can
// need an approval of its own.
func (p *planner) newSlot(label string, want description.Slot) Step {
	s := Step{Stage: stageSlots, Action: Create, Object: named("slot", label), Differences: description.Given(want), topic: slotExists(label)}
	s.Invalid = checkNewSlot(label, withPreset(want))
	s.Request = tokenRequest(label, p.cluster.Slots.Node)
	if p.cluster.clusterPolicies()[model.ActSlotCreate].Act != "" {
		s.Remark = "Its settings and further tokens can be requested only once it exists, so expect a second round of approvals."
	}

	switch mode := value(withPreset(want).Mode); {
	case mode == description.Stored:
		s.Obstacle = "Stored mode is for an existing token."
		s.Command = createSlotCommand(label, want, mode).with("serial", "SERIAL").String()
	case mode == model.Manual, mode == model.Shared:
		s.Obstacle = "A person must choose its authentication code."
		s.Command = createSlotCommand(label, want, model.Manual).String()
	case isFalse(want.AllNodes):
		s.Obstacle = "A person must choose its nodes."
		s.Command = createSlotCommand(label, want, mode).String()
	default:
		q := slots.Request{NewSlot: slots.NewSlot{Label: label, Mode: mode, Uses: []string{}}, For: value(want.For),
			WithDomain: want.Domain, NoBackup: value(want.NoBackup), OnlyHere: true}
		if value(want.NonExtractable) { // that replaces the default key domain
			q.WithDomain = cmp.Or(want.Domain, new(false))
		}
		s.Call = calling(api.CreateSlot, q)
		s.IfRefused = optionsInFile
		s.Request = s.Request.withDomain(q.WantsDomain())
	}
	return s
}

func createSlotCommand(label string, want description.Slot, mode string) command {
	c := command{"slots", "create", label}.with("for", value(want.For)).with("mode", mode)
	c = c.with("allow", strings.Join(value(want.Allow), ","))
	if want.Domain != nil {
		c = append(c, "--domain="+strconv.FormatBool(*want.Domain))
	}
	if isFalse(want.AllNodes) {
		c = c.with("node", "NODES")
	}
	return c.withSwitch("non-extractable", want.NonExtractable).withSwitch("no-backup", want.NoBackup)
}

func tokenRequest(label, node string) Request {
	return Request{act: model.ActSlotCreate, object: "slot/" + label, node: node}
}

// withDomain limits the Request for a token to those with or without a key domain. The view of an act has only its detail.
func (r Request) withDomain(wanted bool) Request {
	r.judge = func(v approvals.View) fit {
		generated := strings.HasPrefix(v.Detail, "mode "+model.Generated+",")
		return same.provided(generated && strings.HasSuffix(v.Detail, ", in a key domain") == wanted)
	}
	return r
}

// planTokens gives a slot the tokens that it lacks.
func (p *planner) planTokens(slot model.Slot, want description.Slot) {
	nodes := p.cluster.UsualNodes[slot.Label]
	switch {
	case isFalse(want.AllNodes):
		return
	case value(want.AllNodes):
		nodes = p.cluster.Nodes
	}

	for _, node := range lacking(slot, nodes) {
		s := Step{Stage: stageSlots, Action: Create, Object: named("slot", slot.Label) + " on " + node, topic: slotReady(slot.Label)}
		s.Request = tokenRequest(slot.Label, node)
		if slots.UsualMode(slot.Seats, false) == model.Generated {
			s.Call = p.newToken(slot.Label, node)
		} else {
			s.Obstacle = "A person must enter its authentication code."
			s.Command = command{"slots", "create", slot.Label}.with("node", node).String()
		}
		p.add(s)
	}
}

func (p *planner) newToken(label, node string) Call {
	call := calling(api.CreateSlot, slots.Request{NewSlot: slots.NewSlot{Label: label, Mode: model.Generated}, OnlyHere: true})
	if node == p.cluster.Slots.Node {
		return call
	}
	return func(ctx context.Context, c *api.Client) ([]string, error) { return call(ctx, c.On(node)) }
}

// planProtection lists the changes of a slot's mode and key domain, which need its codes.
func (p *planner) planProtection(label string, want description.Slot) {
	have := p.have.Slots[label]
	mode := Step{Stage: stageSlots, Object: named("slot", label), topic: slotReady(label)}
	domain := mode

	mode.Differences = description.Compare(have, description.Slot{Mode: want.Mode})
	mode.Obstacle = "A person must change who has its authentication code."
	mode.Command = command{"slots", "mode", label, value(want.Mode)}.with("node", "all").String()
	if value(want.Mode) == model.Shared {
		mode.Command = command{"slots", "custodians", label}.with("holders", "ACCOUNTS").String()
	}
	p.addChange(mode)

	domain.Differences = description.Compare(have, description.Slot{Domain: want.Domain})
	domain.Obstacle = "A slot keeps its key domain. Correct the file."
	if value(want.Domain) {
		domain.Obstacle = "A person must hold the ceremony for its key domain."
		domain.Command = command{"domains", "create", label}.String()
	}
	p.addChange(domain)
}
