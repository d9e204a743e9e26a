package main

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestBackupDownloadCutOff uses a stand-in for a node whose response ends early.
func TestBackupDownloadCutOff(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ length, want string }{
		"announced length": {"4096", "cut off after 512 bytes"},
		"proxy hides it":   {"512", "ends too early"},
	} {
		t.Run(name, func(t *testing.T) {
			socket := filepath.Join(t.TempDir(), "s")
			l, err := net.Listen("unix", socket)
			if err != nil {
				t.Fatal(err)
			}
			server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Length", tt.length)
				w.Write(make([]byte, 512))
			})}
			go server.Serve(l)
			defer server.Close()

			dir := t.TempDir()
			file := filepath.Join(dir, "backup.tar")
			if err := os.WriteFile(file, []byte("older"), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := commandLine(socket, "", "backup", "create", "--file", file); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got error %v, want %q", err, tt.want)
			}
			if b, err := os.ReadFile(file); err != nil || string(b) != "older" {
				t.Errorf("the older file has changed: %q, %v", b, err)
			}
			if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
				t.Errorf("files left: %v, %v", entries, err)
			}
		})
	}
}
