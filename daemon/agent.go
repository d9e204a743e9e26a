// The agents of the clients on a node run in a process of their own, so that programs keep signing while the daemon restarts.

package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"syscall"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/internal/proc"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/pkcs11/agent"
)

// AgentOptions are the settings of RunAgent.
type AgentOptions struct {
	ConfigPath string
	Dir        string // if set, it replaces the configuration, and the process ends when it has no client
	Log        io.Writer
}

// RunAgent serves the clients on this node until ctx ends.
func RunAgent(ctx context.Context, opts AgentOptions) error {
	if err := proc.ProtectMemory(); err != nil {
		return err
	}

	settings := agent.NodeConfig(slog.New(slog.NewTextHandler(opts.Log, nil)).With("part", "agent"))
	if opts.Dir != "" {
		err := agent.NodeDir(opts.Dir).Serve(ctx, settings)
		if errors.Is(err, agent.ErrServed) {
			return nil
		}
		return err
	}

	cfg, err := config.Read(opts.ConfigPath)
	if err != nil {
		return err
	}
	return onnodes.Dir(cfg.CodesDir).Watch(ctx, settings)
}

// agentStarter returns the function with which the daemon starts that process, or nil if its own starter does so.
func agentStarter(codesDir string) func() error {
	if os.Getenv(config.ExternalAgent) != "" {
		return nil
	}

	return func() error {
		// This path leads to the running program, also after an upgrade has replaced its file.
		cmd := exec.Command("/proc/self/exe", "agent", "--dir", string(onnodes.Dir(codesDir)))
		cmd.Args[0] = os.Args[0]
		cmd.Dir = "/"
		cmd.Stderr = os.Stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // a signal to the daemon's process group must not reach it
		if err := cmd.Start(); err != nil {
			return fmt.Errorf("starting %q: %w", "keyferry agent", err)
		}

		go cmd.Wait()
		return nil
	}
}
