package preflight

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/keyferry/keyferry/daemon/systemd"
	"github.com/keyferry/keyferry/syncpkg"
	"golang.org/x/sys/unix"
)

func checkSwap(a systemd.Account) Finding {
	return evaluateSwap(os.DirFS("/"), a.Unit != nil && a.Unit.LocksMemory)
}

// evaluateSwap reads /proc and /sys in root. locked is true if the daemon is known to lock its memory.
func evaluateSwap(root fs.FS, locked bool) Finding {
	table, err := fs.ReadFile(root, "proc/swaps")
	if err != nil {
		return Finding{"swap", Unchecked, "/proc/swaps cannot be read", "see \"swapon --show\" on the host"}
	}

	var plain, encrypted, inMemory []string
	for _, line := range strings.Split(strings.TrimSpace(string(table)), "\n")[1:] { // the first line has the headings
		device, _, _ := strings.Cut(strings.Join(strings.Fields(line), " "), " ")
		sys := "sys/block/" + filepath.Base(device)
		uuid, _ := fs.ReadFile(root, sys+"/dm/uuid")
		backing, _ := fs.ReadFile(root, sys+"/backing_dev")
		switch {
		case strings.HasPrefix(device, "/dev/zram") && !strings.HasPrefix(string(backing), "/"):
			inMemory = append(inMemory, device)
		case strings.HasPrefix(string(uuid), "CRYPT-"):
			encrypted = append(encrypted, device)
		default:
			plain = append(plain, device)
		}
	}

	const remedy = "run \"swapoff -a\" and remove it from /etc/fstab, or encrypt it with a new key at each start"
	switch {
	case plain != nil && locked:
		return Finding{"swap", Warning, "the daemon locks its memory, but the authentication codes that applications hold can be written to " +
			strings.Join(plain, ", "), remedy}
	case plain != nil:
		return Finding{"swap", Warning, "authentication codes in memory can be written to " + strings.Join(plain, ", "), remedy}
	case encrypted != nil:
		return Finding{"swap", Unchecked, strings.Join(encrypted, ", ") + " is encrypted, but its key may outlast a restart",
			"make sure that /etc/crypttab takes the key from /dev/urandom"}
	case inMemory != nil:
		return Finding{Subject: "swap", Result: OK, Text: "only in memory: " + strings.Join(inMemory, ", ")}
	}

	return Finding{Subject: "swap", Result: OK, Text: "this machine has none"}
}

// checkClock checks the system clock. dataDir is "" if it is not known.
func checkClock(dataDir string) Finding {
	var written time.Time
	if info, err := os.Stat(filepath.Join(dataDir, "node.db")); err == nil && dataDir != "" {
		written = info.ModTime()
	}
	var state unix.Timex // without modes, adjtimex only reads
	_, err := unix.Adjtimex(&state)
	return evaluateClock(time.Now(), written, time.Duration(state.Maxerror)*time.Microsecond, err)
}

// unsynchronized is the maximum error that the kernel reports while no time service corrects the clock.
const unsynchronized = 16 * time.Second

func evaluateClock(now, written time.Time, maxError time.Duration, err error) Finding {
	const remedy = "run a time service such as systemd-timesyncd or chrony, with the same source on all nodes"
	switch {
	case written.Sub(now) > syncpkg.MaxSkew:
		return Finding{"clock", Warning, fmt.Sprintf("it is %s here, but the node's data was written at %s: the clock was set back",
			now.UTC().Format(time.RFC3339), written.UTC().Format(time.RFC3339)), remedy}
	case err != nil:
		return Finding{"clock", Unchecked, "the kernel does not say whether the clock is synchronized: " + err.Error(), "see \"timedatectl\""}
	case maxError >= unsynchronized:
		return Finding{"clock", Warning, "the clock is not synchronized, and a node whose clock is wrong cannot join or get keys", remedy}
	}
	return Finding{Subject: "clock", Result: OK, Text: "synchronized, to within " + maxError.Round(time.Millisecond).String()}
}
