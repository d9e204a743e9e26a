package systemd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// UnitName is the unit that the package installs.
const UnitName = "keyferry.service"

// A Unit holds the settings of the systemd unit and its drop-ins that determine what the daemon can do.
type Unit struct {
	User, Group  string
	Groups       []string
	Capabilities []string // ambient, such as CAP_CHOWN
	Env          []string
	EnvFiles     bool // it reads more variables from files
	LocksMemory  bool
	Outdated     bool // its files have changed since systemd read them

	Directories []string // that systemd creates for the user
	Hidden      []string // by ProtectHome and InaccessiblePaths
	ReadOnly    []string // by ProtectSystem and ReadOnlyPaths
	Writable    []string // exceptions from ReadOnly
}

// capabilities are those that affect files, ports, devices and memory.
var capabilities = map[string]uintptr{
	"CAP_CHOWN": unix.CAP_CHOWN, "CAP_DAC_OVERRIDE": unix.CAP_DAC_OVERRIDE, "CAP_DAC_READ_SEARCH": unix.CAP_DAC_READ_SEARCH,
	"CAP_FOWNER": unix.CAP_FOWNER, "CAP_NET_BIND_SERVICE": unix.CAP_NET_BIND_SERVICE, "CAP_IPC_LOCK": unix.CAP_IPC_LOCK, "CAP_SYS_RAWIO": unix.CAP_SYS_RAWIO,
}

// loadUnit asks systemd for the unit. It returns nil if systemd does not run, or does not have it.
func loadUnit(ctx context.Context) (*Unit, error) {
	if _, err := os.Stat("/run/systemd/system"); err != nil { // as sd_booted(3)
		return nil, nil
	}
	var said strings.Builder
	cmd := exec.CommandContext(ctx, "systemctl", "show", UnitName)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("systemctl show %s: %w: %s", UnitName, err, strings.TrimSpace(said.String()))
	}
	return parseUnit(string(out)), nil
}

// parseUnit reads the output of systemctl show.
func parseUnit(text string) *Unit {
	p := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		p[name] = value
	}

	if p["LoadState"] != "loaded" {
		return nil
	}

	paths := func(property, below string) (list []string) {
		for _, w := range words(p[property]) {
			list = append(list, filepath.Join(below, strings.TrimLeft(w, "-+")))
		}
		return list
	}

	u := &Unit{User: cmp.Or(p["User"], "root"), Group: p["Group"], Groups: words(p["SupplementaryGroups"]), Env: words(p["Environment"]),
		EnvFiles: p["EnvironmentFiles"] != "", LocksMemory: p["LimitMEMLOCK"] == "infinity", Outdated: p["NeedDaemonReload"] == "yes",
		Directories: slices.Concat(paths("StateDirectory", "/var/lib"), paths("RuntimeDirectory", "/run")),
		Hidden:      paths("InaccessiblePaths", "/"), ReadOnly: paths("ReadOnlyPaths", "/"), Writable: paths("ReadWritePaths", "/")}

	for _, name := range words(strings.ToUpper(p["AmbientCapabilities"])) {
		if _, known := capabilities[name]; known {
			u.Capabilities = append(u.Capabilities, name)
		}
	}

	homes := []string{"/home", "/root", "/run/user"}
	switch p["ProtectHome"] {
	case "yes", "tmpfs":
		u.Hidden = append(u.Hidden, homes...)
	case "read-only":
		u.ReadOnly = append(u.ReadOnly, homes...)
	}

	switch p["ProtectSystem"] {
	case "yes":
		u.ReadOnly = append(u.ReadOnly, "/usr", "/boot", "/efi")
	case "full":
		u.ReadOnly = append(u.ReadOnly, "/usr", "/boot", "/efi", "/etc")
	case "strict":
		u.ReadOnly = append(u.ReadOnly, "/")
		u.Writable = append(u.Writable, "/dev")
	}

	return u
}

// words splits a list of systemctl, which puts words with spaces or special characters in double quotes.
func words(text string) (list []string) {
	for text = strings.TrimSpace(text); text != ""; text = strings.TrimSpace(text) {
		if text[0] != '"' {
			var word string
			word, text, _ = strings.Cut(text, " ")
			list = append(list, word)
			continue
		}

		var word []byte
		for text = text[1:]; text != "" && text[0] != '"'; text = text[1:] {
			if text[0] == '\\' && len(text) > 1 {
				text = text[1:]
			}
			word = append(word, text[0])
		}

		list = append(list, string(word))
		text = strings.TrimPrefix(text, `"`)
	}

	return list
}

func (u *Unit) account() (Account, error) {
	who, err := user.Lookup(u.User)
	if err != nil {
		if who, err = user.LookupId(u.User); err != nil {
			return Account{}, fmt.Errorf("%s runs as the user %s, who does not exist: install the package again, or correct User= in the unit", UnitName, u.User)
		}
	}

	a, err := accountOf(who, "the user of "+UnitName)
	if err != nil {
		return a, err
	}

	a.Unit = u
	if u.Group != "" {
		if a.GID, err = groupID(u.Group); err != nil {
			return a, err
		}
	}

	for _, name := range u.Groups {
		gid, err := groupID(name)
		if err != nil {
			return a, err
		}
		a.Groups = append(a.Groups, gid)
	}
	return a, nil
}

func groupID(name string) (uint32, error) {
	if n, err := strconv.ParseUint(name, 10, 32); err == nil {
		return uint32(n), nil
	}
	g, err := user.LookupGroup(name)
	if err != nil {
		return 0, fmt.Errorf("%s names the group %s, which does not exist: create it, or correct the unit with \"systemctl edit keyferry\"", UnitName, name)
	}
	return number(g.Gid), nil
}

// within reports whether path is one of dirs, or below one.
func within(path string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		return strings.HasPrefix(filepath.Clean(path)+"/", strings.TrimSuffix(dir, "/")+"/")
	})
}

// Provides reports whether path is in a directory that systemd creates for the daemon. The unit may be nil, here and below.
func (u *Unit) Provides(path string) bool { return u != nil && within(path, u.Directories) }

// Hides reports whether the daemon cannot see path, whatever its permissions.
func (u *Unit) Hides(path string) bool { return u != nil && within(path, u.Hidden) }

// Protects reports whether the daemon cannot write to path, whatever its permissions.
func (u *Unit) Protects(path string) bool {
	return u != nil && within(path, u.ReadOnly) && !within(path, u.Writable) && !u.Provides(path)
}

// Grants reports whether the daemon has a capability.
func (u *Unit) Grants(capability string) bool {
	return u != nil && slices.Contains(u.Capabilities, capability)
}
