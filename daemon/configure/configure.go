// Package configure completes the configuration file of a node with its module, name and addresses, and with what root allows it.
package configure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/systemd"
	"github.com/keyferry/keyferry/node/base/store"
)

// ErrNoneInstalled means that there is no module to choose.
var ErrNoneInstalled = errors.New("no PKCS#11 module was found: install the client software of your HSM, or SoftHSM for a trial " +
	"(\"apt install softhsm2\" or \"dnf install softhsm\"). For a library in another place, run \"keyferry configure --module PATH\"")

// A Choice holds the settings to write. Empty fields keep the file's values, or its defaults.
type Choice struct {
	Module string // its name in Offers, or the path of a library
	Add    bool   // keep the modules that the file has
	Name   string
	Host   string

	Allow           []string // for allowed_addresses
	PasskeyDomain   string
	RefuseForwarded *bool
}

// NeedsRestart reports whether a choice has a setting that a running daemon does not reload.
func (c Choice) NeedsRestart() bool { return c.Module+c.Name+c.Host+c.PasskeyDomain != "" }

// Reloads reports whether a choice has a setting that a running daemon applies at once.
func (c Choice) Reloads() bool { return len(c.Allow) > 0 || c.RefuseForwarded != nil }

// IsEmpty reports whether a choice has no setting.
func (c Choice) IsEmpty() bool { return !c.NeedsRestart() && !c.Add && !c.Reloads() }

// A Result is the configuration after a choice.
type Result struct {
	File        string   `json:"file"`
	Changed     bool     `json:"changed"`
	Member      bool     `json:"member"` // now or earlier
	Name        string   `json:"name"`
	PeerAddress string   `json:"peer_address"`
	WebConf     string   `json:"webconf"`
	Modules     []Offer  `json:"modules"`
	Allowed     []string `json:"allowed_addresses,omitempty"`
	Notes       []string `json:"notes"`
	Next        []string `json:"next"` // commands
}

// A change is a choice that is being applied.
type change struct {
	*config.Draft
	path    string
	used    bool // the node is or was a member, so its tokens have keys
	first   bool // the file gets its first module
	member  store.MemberFile
	softHSM *softHSM
	notes   []string
}

// Apply writes a choice into the file at path, which is absolute. If the result would not be valid, nothing is written.
func Apply(ctx context.Context, path string, choice Choice) (Result, error) {
	draft, err := config.NewDraft(path)
	if err != nil {
		return Result{}, err
	}

	c := &change{Draft: draft, path: path, notes: []string{}}
	if err := c.readMembership(); err != nil {
		return Result{}, fmt.Errorf("cannot tell whether this node is a member of a cluster: %w", err)
	}
	if err := cmp.Or(c.chooseModule(choice.Module, choice.Add), c.chooseName(choice.Name), c.chooseHost(choice.Host)); err != nil {
		return Result{}, err
	}

	c.chooseAccess(choice)
	file, err := c.Finish()
	if err != nil {
		return Result{}, err
	}

	if file.WebConf.PasskeyDomain == "" && (c.first || choice.Host != "") {
		c.noteNoPasskeys(file.WebConf.URL)
	}

	account, err := systemd.Find(ctx, path, file.DataDir)
	if err != nil {
		return Result{}, err
	}
	if err := c.save(account); err != nil {
		return Result{}, err
	}
	return Result{File: path, Changed: c.Changed(), Name: file.Name, PeerAddress: file.Peer.Address, WebConf: file.WebConf.URL,
		Modules: offers(file, nil), Allowed: file.Allowed, Notes: c.notes, Member: c.used, Next: c.next(account)}, nil
}

func (c *change) readMembership() error {
	if _, err := os.Stat(filepath.Join(c.DataDir(), "owner.pem")); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}

	c.used = true
	var err error
	if c.member, err = store.ReadMemberFile(c.DataDir()); err != nil || c.member.Name != "" {
		return err
	}

	// Older versions wrote no note, and required the name in the file. A node that has left has no log.
	if _, err := os.Stat(filepath.Join(c.DataDir(), "cluster")); err == nil {
		c.member.Name = c.File.Name
	}
	return nil
}

func (c *change) note(format string, args ...any) {
	c.notes = append(c.notes, fmt.Sprintf(format, args...))
}

func (c *change) chooseModule(wanted string, add bool) error {
	if wanted == "" {
		return nil
	}

	o, err := pick(Offers(c.File), wanted)
	if err != nil || o.Chosen {
		return err
	}
	if o.Problem != "" {
		return fmt.Errorf("module %s cannot be used: %s", o.Name, o.Problem)
	}

	c.first = len(c.File.Modules) == 0
	switch old := c.File.Modules; {
	case len(old) == 0 && c.member.Library != "": // the file was lost, as after a purge
		if !sameFile(o.Path, c.member.Library) {
			return fmt.Errorf("this node has its identity in module %s, so choose that first: keyferry configure --module %s", c.member.Module, c.member.Library)
		}
		o.Name = c.member.Module
	case len(old) == 0 && c.used:
		c.note("%s has data from earlier. If the node had another module, or another name for this one, correct the file.", c.DataDir())
	case len(old) == 0 || add:
	case c.used:
		return fmt.Errorf("this node has joined or created a cluster with module %s, and would lose access to its tokens. "+
			"To use %s as well, add --add. To remove a module, edit %s", old[0].Name, o.Name, c.path)
	case len(old) > 1:
		return fmt.Errorf("%s has several modules. To use %s as well, add --add. To remove a module, edit the file", c.path, o.Name)
	default:
		c.note("Module %s replaces %s, which stays in the file as a comment.", o.Name, old[0].Name)
		c.RemoveModules()
	}

	m := config.Module{Name: o.Name, Path: o.Path, Env: o.env}
	if config.ModuleName(o.Path) == "softhsm" {
		c.softHSM = newSoftHSM(c.path, c.DataDir())
		m.Env = map[string]string{"SOFTHSM2_CONF": c.softHSM.conf}
		c.note("SoftHSM uses only the token directory that %s names.", c.softHSM.conf)
	}

	if o.needsSetup {
		c.note("Module %s needs a configuration file of its own: see its documentation, and name that file in env of the [[module]].", o.Name)
	}
	c.AddModule(m)
	return nil
}

func (c *change) chooseName(name string) error {
	if name == "" {
		return nil
	}
	if c.member.Name != "" && c.member.Name != name {
		return fmt.Errorf("this node is a member of a cluster as %s, and a member cannot be renamed", c.member.Name)
	}
	return c.SetName(name)
}

func (c *change) chooseHost(host string) error {
	if host == "" {
		return nil
	}
	peer := c.File.Peer.Address
	web := c.File.WebConf.URL
	if err := c.SetHost(host); err != nil {
		return err
	}
	if c.used && (c.File.Peer.Address != peer || c.File.WebConf.URL != web) {
		c.note("If the host is new, the node needs a new identity certificate for it. After the restart, \"keyferry status\" says how to get one.")
	}
	return nil
}

// chooseAccess writes whom the node reaches, and who reaches it. Finish checks the values.
func (c *change) chooseAccess(choice Choice) {
	for _, address := range slices.Backward(choice.Allow) {
		c.Allow(strings.TrimSpace(address))
	}
	if choice.RefuseForwarded != nil {
		c.SetRefuseForwarded(*choice.RefuseForwarded)
	}
	if choice.PasskeyDomain == "" {
		return
	}

	before := c.File.WebConf.PasskeyDomain
	c.SetPasskeyDomain(choice.PasskeyDomain)
	if c.used && c.File.WebConf.PasskeyDomain != before {
		c.note("After the restart, passkeys that were added for another domain no longer work on this node.")
	}
}

// noteNoPasskeys comes with the choice of the host, because each later remedy costs a restart.
func (c *change) noteNoPasskeys(webConf string) {
	if u, err := url.Parse(webConf); err == nil && u.Hostname() == "localhost" {
		c.note(`For passkeys, run "keyferry configure --passkey-domain localhost" before the daemon starts.`)
		return
	}
	c.note(`Passkeys need a host name in a domain. To use them, give --host such a name before the daemon starts.`)
}

// save writes the configuration last, so that it never names files that are missing.
func (c *change) save(account systemd.Account) error {
	if !c.Changed() {
		return nil
	}
	if c.softHSM != nil {
		if err := c.softHSM.prepare(account); err != nil {
			return fmt.Errorf("preparing SoftHSM: %w", err)
		}
	}
	return writeFile(c.path, c.Text(), 0o640, account)
}

func (c *change) next(account systemd.Account) []string {
	serve := "keyferry serve"
	if c.path != config.DefaultPath {
		serve += " --config " + c.path
	}

	start := serve
	switch {
	case account.Unit != nil && c.used && !c.first: // otherwise the file was lost, and a purge also disables the unit
		start = "systemctl restart keyferry"
	case account.Unit != nil:
		start = "systemctl enable --now keyferry"
	case int(account.UID) != os.Getuid():
		start = "runuser -u " + account.User + " -- " + serve
	}

	if c.used && !c.Changed() {
		return []string{serve + " --check"}
	}
	return []string{serve + " --check", start}
}
