package preflight

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/members/datadir"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/node/slots/codefiles"
	"golang.org/x/sys/unix"
)

func (c *checker) dataDir() {
	const subject = "data_dir"
	dir := c.cfg.DataDir
	if !c.passes(subject, c.creatableDir(dir)) || !c.passes(subject, datadir.RefuseRoot(dir)) {
		return
	}

	info, err := os.Stat(dir)
	if err != nil {
		c.ok(subject, "%s will be created at the start", dir)
		return
	}

	if closed := firstInaccessible(dir); closed != "" {
		c.add(subject, Failed, fmt.Sprintf("user %s cannot read and write %s", c.Account.User, closed), c.chownCommand(dir))
	} else {
		c.ok(subject, "%s and its files are writable", dir)
		c.dataFiles()
	}

	if info.Mode()&0o022 != 0 {
		c.add(subject, Warning, "other users can replace the files in "+dir, "chmod 700 "+text.ShellWord(dir))
	}
}

// inUse reports whether a daemon has the data directory. known is false if its database cannot be opened.
func (c *checker) inUse() (used, known bool) {
	f, err := os.Open(filepath.Join(c.cfg.DataDir, "node.db"))
	if err != nil {
		return false, errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	return errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK), true
}

// socket checks the socket's path, and detects whether this node's daemon is running.
func (c *checker) socket() {
	const subject = "socket"
	path := c.cfg.Socket
	if !c.passes(subject, c.creatableDir(filepath.Dir(path))) {
		return
	}

	switch used, known := c.inUse(); {
	case c.Daemon.PID != 0 && used:
		c.ownDaemon = true
		c.ok(subject, "the daemon of this node is running (process %d), and answers on %s", c.Daemon.PID, path)
	case c.Daemon.PID != 0 && known:
		c.add(subject, Failed, fmt.Sprintf("process %d answers on %s, and has another data directory than %s", c.Daemon.PID, path, c.cfg.DataDir),
			"correct data_dir, or give each node on this machine its own socket")
	case c.Daemon.PID != 0:
		c.add(subject, Unchecked, fmt.Sprintf("process %d answers on %s, and may not be this node's daemon", c.Daemon.PID, path),
			"correct the permissions of data_dir first")
	case used:
		c.add(subject, Failed, fmt.Sprintf("a daemon uses %s, and does not answer on %s", c.cfg.DataDir, path),
			"if socket has changed, restart the daemon; otherwise give each node its own data_dir")
	default:
		if info, err := os.Lstat(path); err == nil && info.Mode().Type() != fs.ModeSocket {
			c.add(subject, Failed, path+" exists and is not a socket", "move it away, or correct the setting")
			return
		}
		c.ok(subject, "%s can be created", path)
	}
}

func (c *checker) codesDir() {
	const subject = "codes_dir"
	dir := c.cfg.CodesDir
	if c.passes(subject, c.creatableDir(dir)) && c.passes(subject, codefiles.New(dir, c.cfg.Name, nil).Check()) {
		c.ok(subject, "%s is in memory, and other users cannot change it", dir)
	}
}

func (c *checker) restarts() {
	if units := c.cfg.Units; len(units) > 0 {
		c.add("restart_units", Unchecked, "only a restart shows whether systemd allows it for "+strings.Join(units, ", "),
			"restart each application once from Keyferry")
	}

	const subject = "restart_dir"
	dir := c.cfg.RestartDir
	if dir == "" {
		return
	}
	if missing(dir) {
		c.add(subject, Warning, dir+" does not exist, so no command can restart an application", "mkdir -p "+text.ShellWord(dir)+", or set restart_dir = \"\"")
		return
	}
	if !c.passes(subject, c.usable(dir, unix.X_OK)) || !c.passes(subject, codefiles.SafeWay(dir)) {
		return
	}

	files, err := os.ReadDir(dir)
	if err != nil {
		c.add(subject, Unchecked, "the commands in "+dir+" cannot be listed", "chmod 755 "+text.ShellWord(dir))
		return
	}

	commands := 0
	for _, f := range files {
		path := filepath.Join(dir, f.Name())
		if strings.HasPrefix(f.Name(), ".") || strings.HasPrefix(f.Name(), "README") {
			continue
		}
		// This is only a warning, because the file may be unused.
		if err := apps.CheckCommand(path); err != nil {
			c.add(subject, Warning, err.Error(), "make it a regular file of root with mode 755, or remove it")
		} else if access(path, unix.R_OK|unix.X_OK) != nil {
			c.add(subject, Warning, fmt.Sprintf("user %s cannot run %s", c.Account.User, path), "chmod 755 "+text.ShellWord(path))
		} else {
			commands++
		}
	}

	c.ok(subject, "other users cannot change %s; commands that can run: %d", dir, commands)
}
