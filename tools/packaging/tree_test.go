package main

import (
	"os"
	"testing"
)

func TestRemoveRelease(t *testing.T) {
	dir := tree(t.TempDir())
	must(t, tree(dir.path("absent")).removeRelease())
	earlier := []string{"keyferry_0.9.0_amd64.deb", "keyferry-client-1.0.0~rc1-1.x86_64.rpm", "keyferry-demo_1.0.0_image_arm64.tar",
		"keyferry-client_1.0.0_linux_amd64_musl.cdx.json", "keyferry_1.0.0_linux_amd64.tar.gz", "keyferry-key.asc", "LICENSES.txt", "SHA256SUMS.asc",
		"keyferry_1.0.1-0.20261229180000-0123456789ab+dirty_linux_arm64.tar.gz"}
	for _, name := range append(earlier, ".gitignore") {
		must(t, dir.write(name, nil))
	}

	count := func() int {
		entries, err := os.ReadDir(string(dir))
		must(t, err)
		return len(entries)
	}

	for _, other := range []string{"keyferry-secret-key.asc", "keyferry_backup.tar", "keyferry-2026-backup.tar.gz", "keyferry-1.0.0.tar.gz",
		"keyferry_1.0.0_notes.tar", "notes.txt"} {
		must(t, dir.write(other, nil))
		err := dir.removeRelease()
		if err == nil || count() != len(earlier)+2 {
			t.Fatalf("with %s: %v, and %d files are left", other, err, count())
		}
		contains(t, err.Error(), other)
		must(t, dir.remove(other))
	}

	must(t, dir.removeRelease())
	if count() != 1 {
		t.Errorf("%d files are left, want only the hidden one", count())
	}
}
