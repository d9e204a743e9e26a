package hsm

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"

	"golang.org/x/sys/unix"
)

// SecretsPassed is the variable that names the file with Config.Secrets. The child adds them to its environment itself,
// because its initial environment can be read in /proc.
const SecretsPassed = "KEYFERRY_HSM_SECRETS"

// addFiles passes in-memory files to a child, because a module's configuration may contain secrets.
func addFiles(cmd *exec.Cmd, cfg Config) (files []*os.File, err error) {
	contents := maps.Clone(cfg.Files)
	if len(cfg.Secrets) > 0 {
		text, err := json.Marshal(cfg.Secrets)
		if err != nil {
			return nil, err
		}
		if contents == nil {
			contents = map[string][]byte{}
		}
		contents[SecretsPassed] = text
	}

	for _, variable := range slices.Sorted(maps.Keys(contents)) {
		fd, err := unix.MemfdCreate("settings", unix.MFD_CLOEXEC)
		if err != nil {
			return files, fmt.Errorf("a file in memory for the HSM worker: %w", err)
		}
		f := os.NewFile(uintptr(fd), "settings")
		files = append(files, f)
		if _, err := f.Write(contents[variable]); err != nil {
			return files, fmt.Errorf("a file in memory for the HSM worker: %w", err)
		}
		cmd.Env = append(cmd.Env, variable+"="+passFile(cmd, f))
	}

	return files, nil
}

// passFile gives a child an open file, and returns its path there.
func passFile(cmd *exec.Cmd, f *os.File) string {
	cmd.ExtraFiles = append(cmd.ExtraFiles, f)
	return fmt.Sprint("/proc/self/fd/", ChildConn+len(cmd.ExtraFiles)-1)
}

func closeAll(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}
