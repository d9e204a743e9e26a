// This file decides which local users the agent serves, by the credentials of the socket's peer, and limits their connections.

package agent

import (
	"fmt"
	"net"
	"os"
	"os/user"
	"slices"
	"strconv"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Limits of open connections. One user cannot take them all.
const (
	maxConnections = 8192
	maxPerUser     = 2048
)

// Allowed lists the users and groups that may use an agent. If it is empty, all users may: they can then list the public objects,
// and need the PIN for everything else. Root and the agent's own user always may, since they can read its credentials.
type Allowed struct{ Users, Groups []uint32 }

// ParseAllowed reads the names or numbers of users and groups.
func ParseAllowed(users, groups []string) (a Allowed, err error) {
	a.Users, err = lookupIDs("user", users, func(name string) (string, error) {
		u, err := user.Lookup(name)
		if err != nil {
			return "", err
		}
		return u.Uid, nil
	})
	if err != nil {
		return a, err
	}

	a.Groups, err = lookupIDs("group", groups, func(name string) (string, error) {
		g, err := user.LookupGroup(name)
		if err != nil {
			return "", err
		}
		return g.Gid, nil
	})
	return a, err
}

func lookupIDs(what string, names []string, lookup func(string) (string, error)) (ids []uint32, err error) {
	for _, name := range names {
		text, err := lookup(name)
		if err != nil {
			text = name
		}
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("this machine has no %s %q; for one from a directory service, give its number", what, name)
		}
		ids = append(ids, uint32(id))
	}
	return ids, nil
}

// Callers says whom an agent serves besides root. A user or group without a name has its number.
type Callers struct {
	All    bool     `json:"all"`
	Users  []string `json:"users,omitempty"`
	Groups []string `json:"groups,omitempty"`
}

func (a Allowed) callers() *Callers {
	c := &Callers{All: len(a.Users)+len(a.Groups) == 0}
	for _, id := range a.Users {
		name := fmt.Sprint(id)
		if u, err := user.LookupId(name); err == nil {
			name = u.Username
		}
		if id != 0 {
			c.Users = append(c.Users, name)
		}
	}

	for _, id := range a.Groups {
		name := fmt.Sprint(id)
		if g, err := user.LookupGroupId(name); err == nil {
			name = g.Name
		}
		c.Groups = append(c.Groups, name)
	}
	return c
}

// A caller holds the credentials that the peer process had when it connected.
type caller struct {
	user   uint32
	groups []uint32
}

func (a Allowed) has(c caller) bool {
	return len(a.Users)+len(a.Groups) == 0 || c.user == 0 || int(c.user) == os.Geteuid() || slices.Contains(a.Users, c.user) ||
		slices.ContainsFunc(c.groups, func(g uint32) bool { return slices.Contains(a.Groups, g) })
}

func callerOf(conn *net.UnixConn) (c caller, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return c, err
	}
	if failure := raw.Control(func(fd uintptr) {
		var cred *unix.Ucred
		if cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			c = caller{cred.Uid, append(peerGroups(fd), cred.Gid)}
		}
	}); failure != nil {
		return c, failure
	}
	return c, err
}

// peerGroups returns the supplementary groups of a socket's peer, or nil if the kernel does not report them. Package unix has no
// function for an option of variable size.
func peerGroups(fd uintptr) []uint32 {
	for size := uint32(256); ; {
		groups := make([]uint32, size/4+1)
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_PEERGROUPS,
			uintptr(unsafe.Pointer(&groups[0])), uintptr(unsafe.Pointer(&size)), 0)
		if errno == 0 {
			return groups[:size/4]
		} else if errno != unix.ERANGE { // ERANGE also sets size
			return nil
		}
	}
}

// A connCounter counts open connections.
type connCounter struct {
	mu     sync.Mutex
	all    int
	byUser map[uint32]int
}

// acquire reports whether a user may open another connection, and counts it if so.
func (c *connCounter) acquire(user uint32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all >= maxConnections || c.byUser[user] >= maxPerUser {
		return false
	}
	if c.byUser == nil {
		c.byUser = map[uint32]int{}
	}
	c.all++
	c.byUser[user]++
	return true
}

func (c *connCounter) release(user uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all--
	c.byUser[user]--
	if c.byUser[user] == 0 {
		delete(c.byUser, user)
	}
}
