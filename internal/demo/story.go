package demo

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/coverage"
)

// The label and the hexadecimal ID of the key that Options.Story creates.
const (
	StoryLabel = "Demo Root CA"
	StoryID    = "ca01"
)

// runStory creates a CA key on node1 with a program that knows nothing of Keyferry.
func (c *Cluster) runStory(ctx context.Context) error {
	if !c.opts.Story || c.closed[seat{ManualSlot, c.Nodes[0].Name}] {
		return nil
	}
	tool, err := exec.LookPath("pkcs11-tool")
	if err != nil {
		fmt.Fprintln(c.opts.Out, "There is no example key yet, because pkcs11-tool is not installed (Debian package opensc).")
		return nil
	}
	first := c.Nodes[0]
	list, err := first.api.coverage(ctx)
	if err != nil {
		return err
	}
	for _, k := range list {
		if k.Key.Label == StoryLabel {
			return nil
		}
	}
	dir, err := os.MkdirTemp("", "keyferry-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	p := &pkcs11Tool{ctx: ctx, path: tool, node: first, pin: c.secrets.PIN, dir: dir}
	if err := p.createKey(); err != nil {
		return fmt.Errorf("creating a key with pkcs11-tool: %w", err)
	}
	created := time.Now()
	covered := func(enough func(coverage.KeyCoverage) bool) func() (bool, error) {
		return func() (bool, error) {
			list, err := first.api.coverage(ctx)
			return err == nil && slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label == StoryLabel && enough(k) }), nil
		}
	}
	if c.opts.Sync == cluster.Automatic && len(c.closed) == 0 {
		if err := first.Await(ctx, "the new key is on every node", covered(coverage.KeyCoverage.Complete)); err != nil {
			return err
		}
		c.syncTime = time.Since(created)
	}
	if err := p.createCertificate(); err != nil {
		return fmt.Errorf("creating a certificate with pkcs11-tool: %w", err)
	}
	return first.Await(ctx, "the new key is listed with its certificate", covered(func(k coverage.KeyCoverage) bool { return k.Certs > 0 }))
}
