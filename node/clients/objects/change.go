// Every change by a client takes the same steps: catch up with the cluster, plan and check the change, claim its keys and names,
// check it again, and run it under an entry in the audit log. This file has those steps; others have the plans.

package objects

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	majorityTimeout = time.Second     // for the leader's answer before a change
	claimTimeout    = 2 * time.Second // for another act on the same key or name
	busyRetryAfter  = 50 * time.Millisecond
)

// A change is a client's request on a node that has caught up and listed its token.
type change struct {
	*clientView
	o            *Objects
	token        *hsm.Token
	tokenObjects hsm.Objects // what the token holds now; the view also anticipates the orders that the node has yet to carry out
}

type actList []acts.Act

// A plan is a change that has passed the checks.
type plan struct {
	acts     actList  // each must be authorized before the plan runs; empty if there is nothing to record
	claims   []string // the keys and names to lock
	newNames names    // the names that an object gets; the token is searched for them before the plan runs
	// run gets the ID of the last act. Its errors mean that something may have changed, unless they are refusals.
	run func(ctx context.Context, act string) ([]p11client.Object, error)
}

// unchanged returns the plan for a request that needs no change.
func unchanged(objects ...p11client.Object) plan {
	return plan{run: func(context.Context, string) ([]p11client.Object, error) { return objects, nil }}
}

// change plans, records and runs a change. It continues if the client disconnects.
func (o *Objects) change(ctx context.Context, client model.Client, id p11client.RequestID,
	planner func(*change) (plan, error)) (p11client.Changed, error) {
	return o.requests.once(client.Name, id, func() (p11client.Changed, error) {
		if !o.catchUp(ctx, majorityTimeout) {
			return p11client.Changed{}, p11client.Errorf(p11client.Unavailable,
				"nothing was changed, because %s is not in contact with a majority of the nodes", o.h.Name())
		}

		c, err := o.beginChange(ctx, client, names{})
		if err != nil {
			return p11client.Changed{}, toClientError(err)
		}

		p, err := planner(c)
		if err != nil {
			return p11client.Changed{}, toClientError(err)
		}

		acts.AwaitState(ctx, o.h.Cluster, claimTimeout, func(s *state.State) bool { return !s.Claimed(client.Slot, p.claims, o.h.Now()) })
		var objects []p11client.Object
		ran := false
		err = o.runAudited(ctx, client, p.acts, p.claims, func() acts.Outcome { return outcomeOf(p.acts, objects) }, func(act string) error {
			now := p
			err := error(nil)
			if len(p.claims) > 0 { // only now is it certain that no other node changes the inputs of the checks
				now, err = c.replan(ctx, p, planner)
			}
			if err != nil {
				return acts.Refusing(err)
			}
			ran = true
			objects, err = now.run(ctx, act)
			return err
		})

		switch {
		case err == nil:
			state := o.h.State()
			return p11client.Changed{Objects: withUnmet(state, client.Slot, objects), Index: state.Index}, nil
		case !ran || acts.IsRefusal(err):
			return p11client.Changed{}, toClientError(err)
		}
		return p11client.Changed{}, p11client.Errorf(p11client.Incomplete, "%s", err)
	})
}

// replan plans a change again within its act, unless the inputs of the checks are unchanged.
func (c *change) replan(ctx context.Context, p plan, planner func(*change) (plan, error)) (plan, error) {
	next, err := c.o.beginChange(ctx, c.client, p.newNames)
	// The inputs are the token's objects, the client's view of the state, and the key lists of the other clients.
	if err != nil || (next.objectIndex == c.objectIndex && c.unchangedIn(next.state, next.client) && cow.Same(next.state.Clients, c.state.Clients)) {
		return p, err
	}
	now, err := planner(next)
	// The acts of p are already authorized and recorded, so a plan that needs other acts must start over.
	if err == nil && !reflect.DeepEqual(now.acts, p.acts) {
		err = busy("the object has changed in the meantime")
	}
	return now, err
}

// runAudited runs f within the listed acts of a client. The last act holds the claims, and has the outcome.
func (o *Objects) runAudited(ctx context.Context, client model.Client, list actList, claims []string, outcome func() acts.Outcome,
	f func(act string) error) error {
	if len(list) == 0 {
		return f("")
	}
	act := list[0]
	act.Permission = model.MayManageKeys
	act.Object = "slot/" + client.Slot
	begin := act.Begin("")
	if len(list) > 1 {
		return o.h.Acts.DoAs(ctx, callers.Unreviewed(client.Actor()), begin, func() error { return o.runAudited(ctx, client, list[1:], claims, outcome, f) })
	}
	begin.Claims = model.ListOf(claims...)
	return o.h.Acts.Run(ctx, callers.Unreviewed(client.Actor()), begin, outcome, func() error { return f(begin.ID) })
}

// outcomeOf returns the success record of a change that has returned objects.
func outcomeOf(list actList, objects []p11client.Object) acts.Outcome {
	if list[len(list)-1].Name != "key.create" || len(objects) == 0 {
		return acts.Outcome{}
	}
	return acts.Created(objects[0].Ref)
}

// beginChange returns a change to plan with. It lists the token again, because references to objects are stale after a restart of the
// PKCS#11 module. It also searches the token for the wanted names, because another program may have renamed an object since the last scan.
func (o *Objects) beginChange(ctx context.Context, client model.Client, wanted names) (*change, error) {
	state := o.h.State()
	token, last, err := o.openToken(client.Slot)
	if err != nil {
		return nil, err
	}
	if !state.Slots[client.Slot].Takes(o.h.Name()) {
		return nil, p11client.Errorf(p11client.Unavailable, "%s does not participate in slot %q, so it changes nothing there", o.h.Name(), client.Slot)
	}

	var objects hsm.Objects
	if wanted.label != "" || len(wanted.id) > 0 {
		objects, err = token.Named(ctx, hsm.NamesOf(wanted.id, wanted.label))
	} else {
		objects, err = token.Objects(ctx, last.objects.Generation, false)
	}
	if err != nil {
		return nil, err
	}

	index := last.index
	if objects.Generation == last.objects.Generation {
		objects = last.objects
	} else {
		objects = keyforms.WithKept(objects, state, client.Slot)
		index = func() *objectIndex { return o.indexOf(client.Slot, objects) }
	}

	if orders := state.Keys[client.Slot][o.h.Name()].Orders; len(orders) > 0 {
		index = func() *objectIndex { return o.indexOf(client.Slot, withOrders(objects, orders)) }
	}
	return &change{o.newClientView(state, latestClient(state, client), index()), o, token, objects}, nil
}

// keyToChange returns a key that the client may change here.
func (c *change) keyToChange(fingerprint string) (*key, error) {
	h, known := c.reportedKey(fingerprint)
	k := c.keys[fingerprint]
	switch {
	case known && !c.destroyed(fingerprint) && !c.mayUse(h):
		return nil, p11client.Errorf(p11client.KeyDenied, "the client %s may not use the key %s", c.client.Name, acts.Short(fingerprint))
	case k == nil || !c.seesKey(k):
		return nil, p11client.Errorf(p11client.NoKey, "%s does not have the key %q in slot %q", c.node, acts.Short(fingerprint), c.client.Slot)
	case c.slot.Sync.ByItself() && !c.isUpToDate(c.node, fingerprint):
		return nil, busy("%s does not have the current names and certificates of the key %s yet", c.node, k.Name())
	}
	return k, nil
}

// reportToken reports the token's contents to the cluster, and returns the resulting view.
func (c *change) reportToken(ctx context.Context) (*clientView, error) {
	if err := c.o.deps.Keys.Report(ctx, c.client.Slot); err != nil {
		return nil, err
	}
	return c.currentView()
}

// currentView returns the current view.
func (c *change) currentView() (*clientView, error) {
	state := c.o.h.State()
	_, token, err := c.o.openToken(c.client.Slot)
	if err != nil {
		return nil, errors.New(err.Error()) // without its code, which would mean that nothing has changed
	}
	return c.o.newClientView(state, c.client, token.index()), nil
}

// refusalIfUnwritten marks a token's error as a refusal if the token has certainly written nothing.
func refusalIfUnwritten(err error) error {
	if slices.Contains([]hsm.Code{hsm.BadInput, hsm.Stale, hsm.NoKey, hsm.NotLoggedIn, hsm.InDoubt, hsm.Unsupported}, hsm.CodeOf(err)) {
		return acts.Refusing(err)
	}
	return err
}
