package commands

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// PutApp makes an application, or changes one.
type PutApp struct {
	App      model.App `json:"app"`                // Version is set; Runs and Turns are kept
	Replaces *uint64   `json:"replaces,omitempty"` // the version that its author saw
}

func (c *PutApp) Kind() string               { return "app.put" }
func (c *PutApp) Describe() (string, string) { return "app/" + c.App.Name, c.App.Delivery.Describe() }

func (c *PutApp) Validate() error {
	a := &c.App
	if len(a.Slots) > model.MaxSlots {
		return model.Errorf(model.Invalid, "application %q names %d slots; at most %d are allowed", a.Name, len(a.Slots), model.MaxSlots)
	}
	for i, label := range a.Slots {
		if err := model.CheckLabel(label); err != nil {
			return err
		}
		if slices.Contains(a.Slots[:i], label) {
			return model.Errorf(model.Invalid, "application %q names slot %q twice", a.Name, label)
		}
	}
	return model.Check(
		model.About("name", model.CheckName("application name", a.Name)),
		model.CheckNames("the application", a.Nodes, model.MaxNodes),
		a.Restart.Validate(),
		a.Delivery.Validate(a.Restart),
		a.ValidateAfter(),
	)
}

// RemoveApp forgets an application.
type RemoveApp struct {
	Name string `json:"name"`
}

func (c *RemoveApp) Kind() string               { return "app.remove" }
func (c *RemoveApp) Describe() (string, string) { return "app/" + c.Name, "" }
func (c *RemoveApp) Validate() error            { return model.CheckName("application name", c.Name) }

// ReportRun is a node's word on how a restart of an application went. The audit trail has it already, as
// the end of the act.
type ReportRun struct {
	App       string `json:"app"`
	model.Run        // Time is set when it is applied
}

func (c *ReportRun) Kind() string               { return "app.run" }
func (c *ReportRun) Describe() (string, string) { return "app/" + c.App, c.Run.Detail }

func (c *ReportRun) Validate() error {
	r := &c.Run
	return model.Check(
		model.CheckName("application name", c.App),
		model.CheckText("detail", r.Detail, model.MaxText),
		model.CheckText("reason", r.Reason, model.MaxText),
		model.CheckText("what was tried", r.Did, model.MaxText),
		model.CheckRange("the duration", r.Took, 0, model.MaxRunTook),
		model.CheckRange("the number of tries", r.Tries, 0, model.MaxRunTries),
		model.CheckRange("the try", r.Try, 0, r.Tries),
	)
}

// maxTurn is the longest turn, in seconds.
const maxTurn = 3600

// TakeTurn announces that the proposing node restarts an application, or waits to do so. The audit log records the
// restart itself, as an act.
type TakeTurn struct {
	App     string `json:"app"`
	Way     string `json:"way"`
	Seconds int    `json:"seconds"` // until the turn expires
}

func (c *TakeTurn) Kind() string               { return "app.turn" }
func (c *TakeTurn) Describe() (string, string) { return "app/" + c.App, c.Way }

func (c *TakeTurn) Validate() error {
	return model.Check(
		model.CheckName("application name", c.App),
		model.CheckOneOf("way to take a turn", c.Way, model.TurnWait, model.TurnSafe, model.TurnNext, model.TurnNow),
		model.CheckRange("the length of the turn", c.Seconds, 1, maxTurn),
	)
}
