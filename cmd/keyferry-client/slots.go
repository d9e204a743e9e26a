package main

import (
	"fmt"
	"os"
	"strconv"

	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/spf13/cobra"
)

// A slotID is the number of a token in the module. Each has its own enrollment and agent. Slot 0 has the plain paths, and the others
// have their number after a dot, which is how the module finds their sockets.
type slotID int

const maxSlotID = 99 // see SLOTS in pkcs11/module.h

func (n *slotID) String() string { return strconv.Itoa(int(*n)) }
func (n *slotID) Type() string   { return "number" }

func (n *slotID) Set(text string) error {
	id, _ := strconv.Atoi(text)
	if id < 0 || id > maxSlotID || strconv.Itoa(id) != text {
		return fmt.Errorf("choose a number from 0 to %d, by which programs on this machine know the slot", maxSlotID)
	}
	*n = slotID(id)
	return nil
}

func (n slotID) path(plain string) string { return agent.SlotPath(plain, int(n)) }

// dir returns the slot's directory, given the value of --dir.
func (n slotID) dir(c *cobra.Command, flag string) string {
	if c.Flags().Changed("dir") {
		return flag
	}
	return n.path(flag)
}

// agentSlotFlag adds --slot-id to the command of the agent, and applies it to the values of --dir and --socket.
func agentSlotFlag(c *cobra.Command, dir, socket *string) {
	var n slotID
	c.Flags().Var(&n, "slot-id", "serve the slot with this `number`; with 2, the names of the socket and the default directory end in .2")
	c.PreRun = func(c *cobra.Command, _ []string) { *dir, *socket = n.dir(c, *dir), n.path(*socket) }
}

// furtherSlots returns the slots after 0 that have a socket, or an enrollment in the package's place.
func furtherSlots(socket string) (found []slotID) {
	exists := func(path string) bool { _, err := os.Stat(path); return err == nil }
	for n := slotID(1); n <= maxSlotID; n++ {
		if exists(n.path(socket)) || (socket == agent.DefaultSocket && exists(n.path(agent.DefaultDir))) {
			found = append(found, n)
		}
	}
	return found
}
