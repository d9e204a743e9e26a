package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/spf13/cobra"
)

func enrollCommand() *cobra.Command {
	var o agent.Enrollment
	var slot slotID
	var pinFile string
	var asJSON bool
	c := &cobra.Command{
		Use:   "enroll",
		Short: "Make this machine a client, with an enrollment code from WebConf",
		Long: `Reads the enrollment code from the terminal or from standard input, and shows the
PIN that programs log in with. The PIN is shown only once. A running agent uses the
enrollment at once. The code can be pasted in several lines.

To use a further slot on this machine, enroll another client with --slot-id, and
start an agent for that slot, as the command tells you.

If the command is interrupted, repeat it with the same code.`,
		Example: "  sudo keyferry-client enroll",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return errors.New("the enrollment code is not an argument, because other users can see those: run the command without it, and paste the code")
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if files.IsStdin(pinFile) {
				return errors.New("standard input is for the enrollment code: give the PIN in a file")
			} else if c.Flags().Changed("pin-file") {
				var padded string
				if o.PIN, padded, err = readPIN(c, pinFile); err != nil {
					return err
				} else if padded != o.PIN {
					fmt.Fprintf(c.ErrOrStderr(), "The line in %s begins or ends with a space, which is not part of the PIN.\n", pinFile)
				}
			}

			o.Dir = slot.dir(c, o.Dir)
			if err := o.Check(); err != nil {
				return err
			}

			code, err := readCode(c)
			if err != nil {
				return err
			}

			return o.Run(c.Context(), code, func(e agent.Enrolled) error {
				result := enrollResult{e.Client, e.Cluster, e.Slot, modulePath(), e.PIN, e.Rights, e.Replaced, slot}
				if asJSON {
					return printJSON(c.OutOrStdout(), result)
				}
				return result.print(c.OutOrStdout(), o.Dir)
			})
		},
	}

	dirFlag(c, &o.Dir)
	c.Flags().Var(&slot, "slot-id", "the `number` by which programs know the slot; with 2, the name of the default directory ends in .2")
	c.Flags().StringVar(&o.Address, "node", "", "reach the node that created the enrollment code at `HOST:PORT`, instead of the address in the code")
	c.Flags().StringVar(&pinFile, "pin-file", "",
		fmt.Sprintf("take the PIN (%d to %d characters) from a `file`, for machines that need the same one", agent.MinPIN, agent.MaxPIN))
	c.Flags().BoolVar(&o.Replace, "replace", false, "replace the enrollment that this machine has")
	formatFlag(c, &asJSON)
	return c
}

type enrollResult struct {
	Client   string            `json:"client"`
	Cluster  string            `json:"cluster"`
	Token    string            `json:"token"`
	Module   string            `json:"module"`
	PIN      string            `json:"pin,omitempty"`
	Rights   []p11client.Right `json:"rights"`
	Replaced string            `json:"replaced,omitempty"`
	SlotID   slotID            `json:"slot_id"`
}

func (e enrollResult) print(w io.Writer, dir string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "This machine is now the client %s of the cluster %s. To check it, run \"keyferry-client status\".\n", e.Client, e.Cluster)
	switch {
	case e.SlotID == 0 || e.Replaced != "":
	case dir == e.SlotID.path(agent.DefaultDir):
		fmt.Fprintf(&b, "First start its agent: sudo systemctl enable --now keyferry-client@%d\n", e.SlotID)
	default:
		fmt.Fprintf(&b, "First start its agent: keyferry-client agent --slot-id %d --dir %q\n", e.SlotID, dir)
	}

	if e.Replaced != "" && e.Replaced != e.Client {
		fmt.Fprintf(&b, "It was the client %s before. Revoke that one in WebConf.\n", e.Replaced)
	}
	if e.PIN != "" {
		fmt.Fprintf(&b, "Store the PIN now: it is not shown again.\n\nPIN:     %s", e.PIN)
	}

	fmt.Fprintf(&b, "\nModule:  %s\nToken:   %s\nSlot ID: %d\n", e.Module, e.Token, e.SlotID)
	_, err := io.WriteString(w, b.String())
	return err
}

// modulePath returns the path of the module next to this program, as in a build directory, or else of the installed one.
func modulePath() string {
	const name = "keyferry-pkcs11.so"
	if program, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(program), name)
		if _, err := os.Stat(beside); err == nil {
			return beside
		}
	}
	return "/usr/lib/keyferry/" + name
}
