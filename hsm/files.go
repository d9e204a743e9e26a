package hsm

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/fsnotify/fsnotify"
)

// PKCS#11 does not report changes by other programs. Software modules keep their tokens in files, which the kernel can watch.

// An object is written in several steps, and a listing in between has to be repeated. So changes are collected for filesPause,
// and then until none has come for filesQuiet, but no longer than filesMaxDelay.
const (
	filesPause    = 20 * time.Millisecond
	filesQuiet    = 5 * time.Millisecond
	filesMaxDelay = 100 * time.Millisecond
)

var (
	tokenDir  = regexp.MustCompile(`(?m)^\s*directories\.tokendir\s*=\s*(\S.*?)\s*$`)
	configDir = regexp.MustCompile(`configdir='(?:sql:|dbm:)?([^']+)'`)
)

// Folder returns the directory in which the module keeps its tokens, or "" if there is none or it is unknown.
func (c Config) Folder() string {
	if m := configDir.FindStringSubmatch(c.InitArgs); m != nil { // NSS
		return m[1]
	}
	if !strings.Contains(filepath.Base(c.Path), "softhsm") {
		return ""
	}
	return c.softHSMFolder()
}

func (c Config) softHSMFolder() string {
	conf := cmp.Or(c.Env["SOFTHSM2_CONF"], os.Getenv("SOFTHSM2_CONF"))
	home, _ := os.UserHomeDir()
	for _, path := range []string{conf, filepath.Join(home, ".config/softhsm2/softhsm2.conf"), "/etc/softhsm/softhsm2.conf", "/etc/softhsm2.conf"} {
		if text, err := os.ReadFile(path); err == nil {
			if m := tokenDir.FindSubmatch(text); m != nil {
				return string(m[1])
			}
			return ""
		}
	}
	return ""
}

// Watched reports whether Config.Written is called for changes by other programs.
func (m *Module) Watched() bool { return m.watched.Load() }

// watchFiles reports writes to the module's files until ctx ends.
func (m *Module) watchFiles(ctx context.Context) {
	dir := m.cfg.Folder()
	if dir == "" || m.cfg.Written == nil {
		return
	}

	w, err := fsnotify.NewWatcher()
	if err == nil {
		defer w.Close()
		err = w.Add(dir)
	}
	if err != nil {
		m.cfg.Log.Warn("the files of the module cannot be watched, so what other programs change is noticed later", "folder", dir, "error", err)
		return
	}

	filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			w.Add(path) // a token that cannot be watched is polled
		}
		return nil
	})

	m.watched.Store(true)
	defer m.watched.Store(false)
	m.reportWrites(ctx, w, filepath.Clean(dir))
}

// reportWrites calls Config.Written for the events in and below dir.
func (m *Module) reportWrites(ctx context.Context, w *fsnotify.Watcher, dir string) {
	var collected <-chan time.Time
	var first, last time.Time // of the collected events
	written := map[string]bool{}
	for {
		select {
		case e, ok := <-w.Events:
			if !ok {
				return
			}

			if e.Name == dir && e.Has(fsnotify.Remove|fsnotify.Rename) {
				m.cfg.Log.Warn("the folder of the module was moved or removed, so what other programs change is noticed later until the node is restarted", "folder", dir)
				m.watched.Store(false)
				m.cfg.Written("")
				return
			}

			if e.Has(fsnotify.Create) && filepath.Dir(e.Name) == dir {
				w.Add(e.Name) // a new token is a folder
			}
			if filepath.Base(e.Name) != "token.object" && filepath.Ext(e.Name) != ".lock" { // SoftHSM writes these at each login
				written[m.tokenIn(filepath.Dir(e.Name))] = true
				last = time.Now()
			}
		case <-w.Errors: // events were lost, so anything may have changed
			written[""] = true
		case <-collected:
			if wait := filesQuiet - time.Since(last); wait > 0 && time.Since(first) < filesMaxDelay {
				collected = time.After(wait)
				continue
			}
			for serial := range written {
				m.cfg.Written(serial)
			}
			clear(written)
			collected = nil
		case <-ctx.Done():
			return
		}

		if collected == nil && len(written) > 0 {
			first = time.Now()
			collected = time.After(filesPause)
		}
	}
}

// tokenIn returns the serial number of the token in a folder, or "" if it is not known. SoftHSM names the folder with a UUID
// that ends with the serial number.
func (m *Module) tokenIn(folder string) string {
	name := strings.ReplaceAll(filepath.Base(folder), "-", "")
	serial := name[max(0, len(name)-16):]
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, open := m.held[serial]; open || m.known[serial] != "" {
		return serial
	}
	return ""
}
