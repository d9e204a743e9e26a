package backups

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/nodetest"
)

// fixedArchive has files whose content is their name.
type fixedArchive struct {
	files  []audit.File
	status audit.ArchiveStatus
}

func (a *fixedArchive) Files() []audit.File               { return a.files }
func (a *fixedArchive) Read(f audit.File) ([]byte, error) { return []byte(f.Name), nil }
func (a *fixedArchive) Status() audit.ArchiveStatus       { return a.status }

func twoAuditFiles() *fixedArchive {
	return &fixedArchive{files: []audit.File{
		{Name: "000000000001-000000010000-0123456789abcdef.jsonl.gz"}, {Name: "000000010001-000000020000-fedcba9876543210.jsonl.gz"}}}
}

// copyAuditFor stores the copies for a recovery code, and returns all that the target then has.
func copyAuditFor(t *testing.T, b *Backups, code *backup.Code) []entry {
	t.Helper()
	public, err := code.Public()
	if err != nil {
		t.Fatal(err)
	}

	to := b.all()[0]
	dest := to.Destination.(fileStore)
	if n, err := b.copyAudit(t.Context(), to, dest, public); err != nil || n != len(b.deps.Audit.Files()) {
		t.Fatalf("%d files are stored: %v", n, err)
	}

	found, err := dest.find(t.Context(), filePrefix)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestAuditCopies(t *testing.T) {
	h := nodetest.Host(t)
	directory := func(t *testing.T, _ *fault, _ <-chan struct{}) DestinationConfig {
		return DestinationConfig{Directory: t.TempDir()}
	}
	for kind, settings := range map[string]func(*testing.T, *fault, <-chan struct{}) DestinationConfig{"directory": directory,
		"s3": s3Settings, "sftp": sftpSettings} {
		t.Run(kind, func(t *testing.T) {
			ended := make(chan struct{})
			deps := Deps{Dir: t.TempDir(), Destinations: []DestinationConfig{settings(t, new(fault), ended)}, Audit: twoAuditFiles()}
			t.Cleanup(func() { close(ended) })
			code := backup.NewCode()
			copyAuditFor(t, New(h, deps), code)
			b := New(h, deps)
			found := copyAuditFor(t, b, code)
			if len(found) != 2 {
				t.Fatalf("after a restart, the destination has %v", found)
			}
			if list, err := b.List(t.Context()); err != nil || len(list) != 0 {
				t.Errorf("they are listed as backups: %v, %v", list, err)
			}

			if found := copyAuditFor(t, b, backup.NewCode()); len(found) != 4 {
				t.Errorf("with a new recovery code, the destination has %v", found)
			}
		})
	}
}

func TestAuditCopiesInBuiltIn(t *testing.T) {
	archive := twoAuditFiles()
	h := nodetest.Host(t)
	code := backup.NewCode()
	deps := Deps{Dir: t.TempDir(), Audit: archive}
	b := New(h, deps)
	first := copyAuditFor(t, b, code)[0]
	path := filepath.Join(b.builtInPath(), first.name)
	sealed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if content, err := backup.OpenAudit(sealed, code); err != nil || string(content) != archive.files[0].Name || bytes.Contains(sealed, content) {
		t.Errorf("a copy has %q: %v", content, err)
	}

	if _, err := backup.OpenAudit(sealed[:len(sealed)-1], code); err == nil {
		t.Error("a copy that is cut off opens")
	}
	if _, err := backup.OpenAudit(sealed, backup.NewCode()); !errors.Is(err, backup.ErrAuditCode) {
		t.Errorf("with another code: %v", err)
	}
	if err := errors.Join(os.WriteFile(path, make([]byte, first.size), 0o600), os.WriteFile(path+partSuffix, nil, 0o600)); err != nil {
		t.Fatal(err)
	}

	b = New(h, deps)
	if found := copyAuditFor(t, b, code); len(found) != 3 {
		t.Errorf("a damaged copy is not stored again, or an interrupted one stays: %v", found)
	}

	archive.files = archive.files[1:]
	archive.status = audit.ArchiveStatus{First: 10001, MissingTo: 10000}
	if found := copyAuditFor(t, b, code); len(found) != 3 {
		t.Errorf("the copy of a file that the node has lost is removed: %v", found)
	}

	archive.status = audit.ArchiveStatus{First: 10001, Earlier: audit.EarlierRemoved}
	if found := copyAuditFor(t, b, code); len(found) != 1 {
		t.Errorf("the copy of a file that the retention has removed stays: %v", found)
	}
}
