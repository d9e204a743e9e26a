package pivcard

// A Command is a kind of request to a card.
type Command string

// The commands that tests can count and disturb.
const (
	Any         Command = "any"
	Select      Command = "select"
	AskTries    Command = "ask for the tries"
	VerifyPIN   Command = "verify the PIN"
	ChangePIN   Command = "change the PIN"
	UseKey      Command = "use a key"
	Generate    Command = "generate a key"
	ReadObject  Command = "read an object"
	WriteObject Command = "write an object"
)

// An Action is the effect of a Fault.
type Action int

// The actions.
const (
	PullBefore Action = iota + 1 // the card is pulled out before it carries out the command
	PullAfter                    // it carries out the command, and is pulled out before it answers
	Hang                         // it neither carries it out nor answers, until it is removed
)

// A Fault happens once.
type Fault struct {
	At   Command
	Skip int // the number of matching commands that pass first
	Do   Action
}

// Fail replaces the pending fault. The zero Fault never happens.
func (c *Card) Fail(f Fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = &f
}

// Failed reports whether the fault that was last given to Fail has happened.
func (c *Card) Failed() bool { return locked(c, func() bool { return c.fault == nil }) }

// Seen counts the commands of a kind that have reached the card.
func (c *Card) Seen(kind Command) int { return locked(c, func() int { return c.seen[kind] }) }

// countCommand counts a command, and returns the action that is due.
func (c *Card) countCommand(a apdu) Action {
	kind := a.kind()
	c.seen[Any]++
	if kind != Any {
		c.seen[kind]++
	}

	f := c.fault
	if f == nil || (f.At != Any && f.At != kind) {
		return 0
	}

	f.Skip--
	if f.Skip >= 0 {
		return 0
	}
	c.fault = nil
	return f.Do
}

func (a apdu) kind() Command {
	switch {
	case a.instruction == insSelect:
		return Select
	case a.instruction == insVerify && len(a.data) > 0:
		return VerifyPIN
	case a.instruction == insVerify && a.p1 == 0:
		return AskTries
	case a.instruction == insChange:
		return ChangePIN
	case a.instruction == insAuthenticate && a.p2 != managementReference:
		return UseKey
	case a.instruction == insGenerate:
		return Generate
	case a.instruction == insGetData:
		return ReadObject
	case a.instruction == insPutData:
		return WriteObject
	}

	return Any
}
