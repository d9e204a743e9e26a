package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// carryToOwner takes the owner key offline or, if it is there, renews all certificates. The next invitation brings an owner back to a node.
func carryToOwner(w *world.World, t world.Target) error {
	dir := filepath.Join(w.Dir, "offline-owner")
	requests := filepath.Join(dir, "requests.pem")
	answer := filepath.Join(dir, "answer.pem")
	if err := os.Mkdir(dir, 0o700); err == nil {
		if err := world.PrepareSoftHSM(dir); err != nil {
			return err
		}
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}

	if _, err := w.Typed(t.M, "", "identity", "gen-csr", "--file", requests); err != nil {
		return err
	}
	replaces, err := signOffline(w, t.M, dir, requests, answer)
	if err != nil {
		return err
	}

	if replaces {
		if err := revokeMachines(w); err != nil {
			return err
		}
		w.StopAgents()
	}
	if _, err := w.Change(w.First(), "", "", "identity", "store-identity", answer, "--yes"); err != nil {
		return fmt.Errorf("the answer of the offline owner is not installed: %v", err)
	}
	if !replaces {
		return nil
	}

	w.Owner = nil
	clear(w.Left) // they cannot learn from a cluster with another owner that they have left
	w.Snapshot = nil
	w.Early = nil
	if err := w.Eventually(func() error {
		var b backups
		if err := t.M.Get("/backups", &b); err != nil || b.Code.Confirmed {
			return cmp.Or(err, errors.New("the cluster still has its old owner"))
		}
		return nil
	}); err != nil {
		return err
	}
	return confirmRecoveryCode(w, t.M)
}

// signOffline signs requests with the SoftHSM in dir, and reports whether the answer replaces the owner.
func signOffline(w *world.World, m *world.Machine, dir, requests, answer string) (replaces bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), world.CommandLimit)
	defer cancel()

	args := []string{"identity", "sign", "--requests", requests, "--file", answer, "--module", world.SoftHSM, "--yes"}
	w.Note("offline$ keyferry %s", strings.Join(args, " "))
	cmd := w.Command(ctx, m, args...)
	cmd.Env = append(cmd.Env, "SOFTHSM2_CONF="+filepath.Join(dir, "softhsm2.conf"))
	cmd.Stdin = strings.NewReader("velvet harbor quince\n")

	out, err := cmd.CombinedOutput()
	if err != nil {
		return false, fmt.Errorf("the offline owner does not sign: %w: %s", err, out)
	}
	return strings.Contains(string(out), "will replace the current one"), nil
}
