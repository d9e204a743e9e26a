package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/backups/restore"
)

// planRestore gives a new node a backup and its recovery code.
func planRestore(t testing.TB, socket, code string, file io.Reader) {
	t.Helper()
	client := api.NewSocketClient(socket)
	if _, err := api.AddRestoreFile.Call(t.Context(), client, api.AddRestoreFileRequest{Name: "backup.tar", File: file}); err != nil {
		t.Fatalf("adding the backup: %v", err)
	}
	if _, err := api.UnlockRestore.Call(t.Context(), client, api.RecoveryCode{Code: code}); err != nil {
		t.Fatalf("entering the recovery code: %v", err)
	}
}

// restoreState stops the guided restore after the accounts and settings, for tests that restore slots and keys by hand. in has the lines
// that "cluster restore" reads: the recovery code, and the password of each of the people.
func (n *loneNode) restoreState(in, path string, people ...string) {
	n.t.Helper()
	file, err := os.Open(path)
	if err != nil {
		n.t.Fatal(err)
	}
	defer file.Close()

	lines := strings.Split(in, "\n")
	planRestore(n.t, n.socket, lines[0], file)

	q := api.RestoreClusterRequest{RecoveryCode: api.RecoveryCode{Code: lines[0]}}
	for i, name := range people {
		q.People = append(q.People, restore.Credentials{Name: name, Password: lines[i+1]})
	}
	if _, err := api.RestoreCluster.Call(n.t.Context(), api.NewSocketClient(n.socket), q); err != nil {
		n.t.Fatalf("restoring the cluster: %v", err)
	}
	n.must("", "cluster", "restore", "--stop")
}
