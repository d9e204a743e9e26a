package demo

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
)

// The label and the hexadecimal ID of the key that Options.Story creates.
const (
	StoryLabel = "Demo Root CA"
	StoryID    = "ca01"
)

// runStory creates a CA key on node1 with a program that is unaware of Keyferry.
func (c *Cluster) runStory(ctx context.Context) error {
	if !c.opts.Story || c.saved.Finished || c.closed[seat{ManualSlot, c.Nodes[0].Name}] {
		return nil
	}
	tool, err := exec.LookPath("pkcs11-tool")
	if err != nil {
		fmt.Fprintln(c.opts.Out, "pkcs11-tool is not installed (Debian package opensc), so it creates no example key.")
		return nil
	}
	first := c.Nodes[0]
	list, err := first.api.coverage(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label == StoryLabel }) {
		return nil
	}
	dir, err := os.MkdirTemp("", "keyferry-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	p := &pkcs11Tool{ctx: ctx, path: tool, node: first, pin: c.saved.PIN, dir: dir}
	if err := p.createKey(); err != nil {
		return fmt.Errorf("creating a key with pkcs11-tool: %w", err)
	}
	if err := p.createCertificate(); err != nil {
		return fmt.Errorf("creating a certificate with pkcs11-tool: %w", err)
	}
	return first.Await(ctx, "the new key is listed with its certificate", func() (bool, error) {
		list, err := first.api.coverage(ctx)
		return err == nil && slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label == StoryLabel && k.Certs > 0 }), nil
	})
}
