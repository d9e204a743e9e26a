package demo

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/internal/softhsm"
	"github.com/keyferry/keyferry/node/hsms/rehearsal"
	toml "github.com/pelletier/go-toml/v2"
)

// A Cluster is the daemons of a demo and their files.
type Cluster struct {
	Nodes []*Node

	opts        Options
	saved       saved
	backups     *backupServer // nil without examples
	reader      *config.Cards // nil without cards
	client      *pkcs11Client // nil without one
	stopAgents  func()        // nil until they run
	closed      map[seat]bool // slots that the user has changed, so that the demo can no longer open them
	codeChanged bool          // ManualSlot has another mode, so the saved code no longer opens it
}

// A seat is a slot on one node.
type seat struct{ slot, node string }

// saved is the state that is stored in the demo's directory, so that the demo can be restarted.
type saved struct {
	Password string `json:"password"`
	PIN      string `json:"pin"`

	Examples     bool   `json:"examples,omitempty"` // decided at the first start, so that the user's own cluster never gets them
	Finished     bool   `json:"finished,omitempty"` // all examples were created
	RecoveryCode string `json:"recovery_code,omitempty"`

	Cards []savedCard `json:"cards,omitempty"`
}

func findSoftHSM() (string, error) {
	if path := rehearsal.FindSoftHSM(); path != "" {
		return path, nil
	}
	return "", errors.New("SoftHSM2 is not installed: run \"apt install softhsm2\" or \"dnf install softhsm\"")
}

// NewCluster creates the directories, configurations and secrets of a demo, or reuses those in opts.Dir. It starts no daemon.
func NewCluster(opts Options) (*Cluster, error) {
	c := &Cluster{opts: opts}
	if err := c.prepare(); err != nil {
		return nil, err
	}
	return c, nil
}

// PIN returns the code of the slot ManualSlot.
func (c *Cluster) PIN() string { return c.saved.PIN }

func (c *Cluster) prepare() error {
	module, err := findSoftHSM()
	if err != nil {
		return err
	}
	if c.opts.Dir, err = filepath.Abs(c.opts.Dir); err != nil {
		return err
	}
	if err := os.MkdirAll(c.opts.Dir, 0o700); err != nil {
		return err
	}
	if err := c.removeReady(); err != nil {
		return err
	}

	if err := c.load(); err != nil {
		return err
	}
	if err := c.prepareReader(module); err != nil {
		return err
	}

	if c.saved.Examples {
		if c.backups, err = startBackupServer(c.opts.Dir); err != nil {
			return fmt.Errorf("starting the backup server: %w", err)
		}
	}

	for i := range NodeCount {
		n, err := c.prepareNode(i, module)
		if err != nil {
			return err
		}
		c.Nodes = append(c.Nodes, n)
	}
	return nil
}

func (c *Cluster) savedFile() string { return filepath.Join(c.opts.Dir, "demo.json") }

// load reads what an earlier run has saved, or begins a new demo.
func (c *Cluster) load() error {
	b, err := os.ReadFile(c.savedFile())
	if err == nil {
		return json.Unmarshal(b, &c.saved)
	}
	c.saved = saved{Password: randomText(20), PIN: randomText(12), Examples: c.opts.Story && c.opts.Sync == model.Automatic}
	return c.save()
}

func (c *Cluster) save() error { return writeJSON(c.savedFile(), c.saved) }

func randomText(n int) string { return strings.ToLower(rand.Text())[:n] }

func (c *Cluster) prepareNode(i int, module string) (*Node, error) {
	name := fmt.Sprintf("node%d", i+1)
	n := &Node{Name: name, Dir: filepath.Join(c.opts.Dir, name), out: c.opts.Out}
	if err := os.MkdirAll(filepath.Join(n.Dir, "restart.d"), 0o700); err != nil {
		return nil, err
	}

	env, err := softHSM(filepath.Join(n.Dir, "tokens"))
	if err != nil {
		return nil, err
	}

	cfg := config.File{Name: name, DataDir: filepath.Join(n.Dir, "data"), Socket: filepath.Join(n.Dir, "keyferry.sock"),
		RestartDir: filepath.Join(n.Dir, "restart.d"), CodesDir: codesDir(n.Dir),
		Modules: []config.Module{{Name: "softhsm", Path: module, Env: env}}, Cards: c.reader}
	cfg.WebConf.Listen = fmt.Sprintf("127.0.0.1:%d", c.opts.PortBase+i)
	cfg.WebConf.URL = "https://" + cfg.WebConf.Listen
	if c.opts.Container {
		cfg.WebConf.Listen = fmt.Sprintf(":%d", c.opts.PortBase+i)
	}

	cfg.Peer.Listen = fmt.Sprintf("127.0.0.1:%d", c.opts.PortBase+NodeCount+i)
	cfg.Peer.Address = cfg.Peer.Listen
	if c.backups != nil {
		cfg.Allowed = []string{"127.0.0.1", "localhost"}
		cfg.Backups = []config.Backup{c.backups.destination}
	}

	b, err := toml.Marshal(cfg)
	if err != nil {
		return nil, err
	}

	link := filepath.Join(n.Dir, "codes") // for the shell function "on"
	if err := errors.Join(os.RemoveAll(link), os.Symlink(cfg.CodesDir, link)); err != nil {
		return nil, err
	}

	n.Config = cfg
	n.api = newClient(cfg.Socket)
	return n, os.WriteFile(n.ConfigPath(), b, 0o600)
}

// softHSM creates a directory for tokens, with a configuration beside it, and returns the environment for the library.
func softHSM(tokens string) (map[string]string, error) {
	if err := os.MkdirAll(tokens, 0o700); err != nil {
		return nil, err
	}
	conf := filepath.Join(filepath.Dir(tokens), "softhsm2.conf")
	return map[string]string{"SOFTHSM2_CONF": conf}, os.WriteFile(conf, []byte(softhsm.Settings(tokens)), 0o600)
}

// codesDir returns a directory in memory for the codes that a node's applications get. Its name is derived from
// the node's directory, so that demos do not share it.
func codesDir(dir string) string {
	sum := sha256.Sum256([]byte(dir))
	return fmt.Sprintf("/dev/shm/keyferry-demo-%x", sum[:6])
}

// Stop stops all daemons concurrently, since no node remains to take over as leader.
func (c *Cluster) Stop() {
	if c.stopAgents != nil {
		c.stopAgents()
		defer c.removeClientFiles()
	}
	if c.backups != nil {
		defer c.backups.listener.Close()
	}

	for _, n := range c.Nodes {
		n.Terminate()
	}

	for _, n := range c.Nodes {
		if n.ended == nil {
			continue
		}
		select {
		case <-n.ended:
		case <-time.After(20 * time.Second):
			n.daemon.Process.Kill()
			<-n.ended
		}
	}
}
