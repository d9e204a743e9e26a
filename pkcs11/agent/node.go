// On a node, one process runs the agents of all clients on the nodes. The daemon writes their credentials into a directory, and the
// agents listen there. They outlive the daemon, so programs sign through the other nodes while it restarts.

package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/internal/unixsock"
	"github.com/keyferry/keyferry/pkcs11/cryptoki"
	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"golang.org/x/sys/unix"
)

// scanInterval is the longest time that a new client on the nodes waits for its agent.
const scanInterval = 250 * time.Millisecond

// SlotPath returns the socket or directory of a slot ID, given that of slot 0. The module finds sockets by the same rule.
func SlotPath(plain string, slotID int) string {
	if slotID == 0 {
		return plain
	}
	return fmt.Sprintf("%s.%d", plain, slotID)
}

// A NodeDir is the directory with the credentials and the sockets of a node's agents.
type NodeDir string

// CredentialSuffix ends the name of each credential in a NodeDir.
const CredentialSuffix = ".json"

// CredentialName returns the name of the credential for a slot ID in a NodeDir.
func CredentialName(slotID int) string { return strconv.Itoa(slotID) + CredentialSuffix }

// Socket returns the path on which the agent of a slot ID listens.
func (d NodeDir) Socket(slotID int) string {
	return SlotPath(filepath.Join(string(d), "agent.sock"), slotID)
}

// Listens reports whether the agent of a slot ID accepts connections.
func (d NodeDir) Listens(ctx context.Context, slotID int) bool {
	conn, err := unixsock.Dial(ctx, d.Socket(slotID))
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

// Failures returns the latest requests of programs that the agent of a slot ID could not carry out.
func (d NodeDir) Failures(ctx context.Context, slotID int) ([]failover.Failure, error) {
	r, err := queryAgent(ctx, d.Socket(slotID), Check{OnlyFailures: true})
	return r.Failures, err
}

// slotIDs returns the slot IDs that have a credential. A directory that cannot be read has none.
func (d NodeDir) slotIDs() map[int]bool {
	ids := map[int]bool{}
	entries, _ := os.ReadDir(string(d))
	for _, entry := range entries {
		number, isCredential := strings.CutSuffix(entry.Name(), CredentialSuffix)
		if id, err := strconv.Atoi(number); err == nil && isCredential {
			ids[id] = true
		}
	}
	return ids
}

// NodeConfig returns the configuration of a node's agents. They serve all users, who need a client's PIN to use its keys.
func NodeConfig(log *slog.Logger) Config {
	return Config{Log: log, Refuse: cryptoki.Refuse, Token: func(slot p11client.Slot) Handler { return cryptoki.New(slot, log).Serve }}
}

// ErrServed says that another process runs the agents of a NodeDir.
var ErrServed = errors.New("another process serves the clients on this node")

// Watch calls Serve whenever the directory has credentials, until ctx ends.
func (d NodeDir) Watch(ctx context.Context, config Config) error {
	for {
		if len(d.slotIDs()) > 0 {
			if err := d.Serve(ctx, config); err != nil && !errors.Is(err, ErrServed) {
				return err
			}
		}
		if retry.Sleep(ctx, scanInterval) != nil {
			return nil
		}
	}
}

// Serve runs an agent for each credential in the directory, until there is none or ctx ends. It sets the paths in config.
func (d NodeDir) Serve(ctx context.Context, config Config) error {
	dir, err := os.Open(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("opening the directory of the clients: %w", err)
	}
	defer dir.Close()

	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
		return ErrServed
	} else if err != nil {
		return fmt.Errorf("locking %s: %w", d, err)
	}

	agents := map[int]*nodeAgent{}
	for ctx.Err() == nil {
		d.follow(ctx, config, agents)
		if len(agents) == 0 {
			break
		}
		retry.Sleep(ctx, scanInterval)
	}

	for _, a := range agents { // their sockets stay, so that programs wait for the next process
		<-a.ended
	}
	return nil
}

// A nodeAgent is the running agent of one slot ID.
type nodeAgent struct {
	stop  context.CancelFunc
	ended chan struct{}
}

// follow starts the agents of new credentials, and stops those of removed ones. An agent that has failed starts again.
func (d NodeDir) follow(ctx context.Context, config Config, agents map[int]*nodeAgent) {
	wanted := d.slotIDs()
	for id, a := range agents {
		if !wanted[id] {
			a.stop()
		}

		select {
		case <-a.ended:
			a.stop()
			delete(agents, id)
			if !wanted[id] { // the module lists a token for each socket
				os.Remove(d.Socket(id))
				os.Remove(statusSocket(d.Socket(id)))
			}
		default:
		}
	}

	for id := range wanted {
		if agents[id] == nil {
			agents[id] = d.start(ctx, config, id)
		}
	}
}

func (d NodeDir) start(ctx context.Context, config Config, slotID int) *nodeAgent {
	config.Credential = filepath.Join(string(d), CredentialName(slotID))
	config.Socket = d.Socket(slotID)
	config.onNode = true
	config.Ready = func() {}

	ctx, stop := context.WithCancel(ctx)
	a := &nodeAgent{stop: stop, ended: make(chan struct{})}
	go func() {
		defer close(a.ended)
		if err := Run(ctx, config); err != nil {
			config.Log.Error("an agent cannot start", "socket", config.Socket, "error", err)
			retry.Sleep(ctx, 5*time.Second)
		}
	}()
	return a
}
