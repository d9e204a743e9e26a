// Package systemd determines the account and the systemd unit in which the daemon of a configuration runs.
package systemd

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"
	"syscall"

	"github.com/keyferry/keyferry/daemon/config"
)

// packagedUser is the user that the package creates.
const packagedUser = "keyferry"

// An Account is the user and groups that the daemon runs as.
type Account struct {
	User     string
	UID, GID uint32
	Groups   []uint32 // supplementary
	Home     string
	Why      string // the reason why this is taken to be the daemon's account
	Unit     *Unit  // nil if systemd does not start this daemon
}

// Find returns the account of the daemon with this configuration file and data directory. If either is the default, that is the
// account of keyferry.service. Without systemd it is the owner of the data directory, the package's user, or the caller.
func Find(ctx context.Context, path, dataDir string) (Account, error) {
	packaged := path == config.DefaultPath || dataDir == config.DefaultDataDir
	if packaged {
		unit, err := loadUnit(ctx)
		if err != nil {
			return Account{}, err
		}
		if unit != nil {
			return unit.account()
		}
	}

	if info, err := os.Stat(dataDir); err == nil {
		return byID(info.Sys().(*syscall.Stat_t), "the owner of "+dataDir)
	}
	if u, err := user.Lookup(packagedUser); err == nil && packaged {
		return accountOf(u, "the user of the package")
	}
	return byID(&syscall.Stat_t{Uid: uint32(os.Getuid()), Gid: uint32(os.Getgid())}, "who runs this command")
}

// byID accepts users without an entry in the user database, which containers often have.
func byID(owner *syscall.Stat_t, why string) (Account, error) {
	id := strconv.FormatUint(uint64(owner.Uid), 10)
	u, err := user.LookupId(id)
	if err != nil {
		return Account{User: id, UID: owner.Uid, GID: owner.Gid, Home: "/", Why: why}, nil
	}
	return accountOf(u, why)
}

func accountOf(u *user.User, why string) (Account, error) {
	groups, err := u.GroupIds()
	if err != nil {
		return Account{}, fmt.Errorf("groups of user %s: %w", u.Username, err)
	}
	a := Account{User: u.Username, UID: number(u.Uid), GID: number(u.Gid), Home: u.HomeDir, Why: why}
	for _, g := range groups {
		a.Groups = append(a.Groups, number(g))
	}
	return a, nil
}

// number converts an ID from package user, which is decimal on Linux.
func number(id string) uint32 {
	n, _ := strconv.ParseUint(id, 10, 32)
	return uint32(n)
}

// GroupNames lists the account's groups.
func (a Account) GroupNames() (names []string) {
	for _, gid := range append([]uint32{a.GID}, a.Groups...) {
		if name := GroupName(gid); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// GroupName returns the name of a group, or its number if it has none.
func GroupName(gid uint32) string {
	id := strconv.FormatUint(uint64(gid), 10)
	if g, err := user.LookupGroupId(id); err == nil {
		return g.Name
	}
	return id
}

// Environment returns the daemon's environment: that of the unit, or else the caller's with the account's home.
func (a Account) Environment() []string {
	own := []string{"HOME=" + a.Home, "USER=" + a.User, "LOGNAME=" + a.User}
	if a.Unit == nil {
		return append(os.Environ(), own...)
	}
	return slices.Concat([]string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}, own, a.Unit.Env)
}

// Credentials returns the attributes that start a process as the account, without the caller's terminal. They require root.
func (a Account) Credentials() *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Setsid: true, Credential: &syscall.Credential{Uid: a.UID, Gid: a.GID, Groups: a.Groups}}
	if a.Unit != nil {
		for _, name := range a.Unit.Capabilities {
			attr.AmbientCaps = append(attr.AmbientCaps, capabilities[name])
		}
	}
	return attr
}
