package demo

import (
	"encoding/json"
	"errors"
	"os"

	"github.com/keyferry/keyferry/internal/files"
)

// Ready is the content of the ready file, on which other programs rely.
type Ready struct {
	Nodes  []ReadyNode `json:"nodes"`
	CAFile string      `json:"ca_file"`
	Admin  ReadyAdmin  `json:"admin"`
	Slots  []ReadySlot `json:"slots"`

	RecoveryCode string       `json:"recovery_code,omitempty"` // only in a demo with examples
	Cards        *ReadyCards  `json:"cards,omitempty"`         // only in a demo with cards
	Client       *ReadyClient `json:"client,omitempty"`        // only where the client's module was found
}

// ReadyClient describes the PKCS#11 client of ManualSlot. It may sign, decrypt, and create and manage keys.
type ReadyClient struct {
	Module string            `json:"module"`
	PIN    string            `json:"pin"`
	Env    map[string]string `json:"env"`
}

// ReadyCards describes the software cards. Each is a directory: it is inserted while it is in Reader, and starts in Drawer.
type ReadyCards struct {
	Module string            `json:"module"`
	Env    map[string]string `json:"env"` // for "keyferry card"
	Reader string            `json:"reader"`
	Drawer string            `json:"drawer"`
	Cards  []ReadyCard       `json:"cards"`
}

// A ReadyCard is a software card.
type ReadyCard struct {
	Name     string `json:"name"` // of its directory, and of its holder's account if it has one
	Label    string `json:"label"`
	PIN      string `json:"pin"`                // the initial PIN
	Password string `json:"password,omitempty"` // of the account
}

// A ReadyNode describes a running node.
type ReadyNode struct {
	Name    string            `json:"name"`
	WebConf string            `json:"webconf"`
	Socket  string            `json:"socket"`
	Module  string            `json:"module"`
	Env     map[string]string `json:"env"`
	PID     int               `json:"pid"`
}

// ReadyAdmin is the account of the administrator.
type ReadyAdmin struct {
	User     string `json:"user"`
	Password string `json:"password"`
}

// A ReadySlot describes a slot that all nodes have.
type ReadySlot struct {
	Label string `json:"label"`
	Mode  string `json:"mode"`
	PIN   string `json:"pin,omitempty"`
}

// writeReady writes the ready file, which holds the secrets of the demo.
func (c *Cluster) writeReady() error {
	if c.opts.ReadyFile == "" {
		return nil
	}
	r := Ready{CAFile: c.caFile(), RecoveryCode: c.saved.RecoveryCode, Admin: ReadyAdmin{AdminUser, c.saved.Password},
		Slots: []ReadySlot{{ManualSlot, "manual", c.saved.PIN}, {Label: GeneratedSlot, Mode: "generated"}}}
	for _, n := range c.Nodes {
		m := n.Config.Modules[0]
		r.Nodes = append(r.Nodes, ReadyNode{n.Name, n.Config.WebConf.URL, n.Config.Socket, m.Path, m.Env, n.daemon.Process.Pid})
	}
	r.Cards = c.readyCards()
	r.Client = c.readyClient()
	return writeJSON(c.opts.ReadyFile, r)
}

// writeJSON saves a file. Only its owner can read a new one.
func writeJSON(path string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return files.SaveBytes(files.Output{Path: path, Mode: 0o600}, append(b, '\n'))
}

// removeReady removes the ready file, so that an old one is not mistaken for this run's.
func (c *Cluster) removeReady() error {
	if c.opts.ReadyFile == "" || files.IsStream(c.opts.ReadyFile) {
		return nil
	}
	if err := os.Remove(c.opts.ReadyFile); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
