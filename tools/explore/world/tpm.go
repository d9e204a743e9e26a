package world

import (
	"fmt"
	"net"
	"os"
)

// Once World.TPMs is set, each machine gets a software TPM at its next start. So a node that joins, and follows the protection of the
// others, never turns to the TPM of the computer that runs the explorer. The state of a TPM is in no snapshot, as that of a chip is not.

const (
	tpmSocket = "tpm.sock"
	sealTable = "[seal]\ntpm = %q\n"
)

// fitTPM gives a machine its TPM, if it is due one.
func (w *World) fitTPM(m *Machine) error {
	if !w.TPMs || m.tpm != nil {
		return nil
	}
	if err := w.StartTPM(m); err != nil {
		return err
	}
	return w.Configure(m)
}

// StartTPM runs the TPM of a machine, and waits until it listens.
func (w *World) StartTPM(m *Machine) (err error) {
	if err := os.MkdirAll(m.Path("tpm"), 0o700); err != nil {
		return err
	}

	w.Note("%s: the machine has a TPM", m.Name)
	m.tpm, err = startProcess(m.Path("tpm.log"), "swtpm", "socket", "--tpm2", "--tpmstate", "dir="+m.Path("tpm"),
		"--server", "type=unixio,path="+m.Path(tpmSocket), "--flags", "not-need-init,startup-clear")
	if err != nil {
		return fmt.Errorf("starting the TPM of %s: %w", m.Name, err)
	}
	w.tpms = append(w.tpms, m.tpm)

	return w.Eventually(func() error {
		c, err := net.Dial("unix", m.Path(tpmSocket))
		if err != nil {
			return err
		}
		return c.Close()
	})
}

// RemoveTPM takes the TPM from a running machine, until StartTPM brings it back with its state.
func (w *World) RemoveTPM(m *Machine) error {
	w.Note("%s: the TPM is gone", m.Name)
	m.tpm.Kill()
	return os.Remove(m.Path(tpmSocket))
}
