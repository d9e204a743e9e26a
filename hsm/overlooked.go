package hsm

import (
	"context"
	"time"
)

// Whatever writes to a token counts as having seen what others wrote just before, in SoftHSM: it finds that only when
// somebody else writes again. So after this child has written, another one does.
const (
	overlookedPause = time.Second      // after the last write
	overlookedMost  = 30 * time.Second // where writes do not end
)

// writes are the operations that make or remove objects.
var writes = map[string]bool{OpGenerate: true, OpDestroy: true, OpRemove: true, OpSeal: true, OpFreeze: true, OpRename: true, OpAdapt: true, OpStore: true, OpStoreData: true,
	OpSetAttributes: true, OpSweep: true, OpUnwrap: true, OpSelfTest: true}

// showOverlooked has the child see what it has overlooked by writing, until ctx ends.
func (m *Module) showOverlooked(ctx context.Context) {
	for {
		select {
		case <-m.wrote:
		case <-ctx.Done():
			return
		}
		for most, quiet := time.After(overlookedMost), false; !quiet; {
			select {
			case <-m.wrote:
			case <-time.After(overlookedPause):
				quiet = true
			case <-most:
				quiet = true
			case <-ctx.Done():
				return
			}
		}
		if err := m.touch(ctx); err != nil && ctx.Err() == nil {
			m.cfg.Log.Warn("what other programs have made may be seen late", "error", err)
		}
	}
}

// touch writes to all open tokens from a child of its own. It needs no code for that.
func (m *Module) touch(ctx context.Context) error {
	l, end, err := m.apart(ctx)
	if err != nil {
		return err
	}
	defer end()
	m.mu.Lock()
	args := TouchArgs{Labels: map[string]string{}}
	for serial := range m.held {
		if m.Token(serial).Profile().Overlooks { // a proxy may show other tokens, too
			args.Labels[serial] = m.known[serial]
		}
	}
	m.mu.Unlock()
	_, err = call[Empty](ctx, l, OpTouch, args, listDeadline)
	return err
}

// apart starts a child beside the module's own, without its lock, and opens the module in it. It fails while the disk with the
// tokens is full, because a write could then damage them.
func (m *Module) apart(ctx context.Context) (l *lease, end func(), err error) {
	cfg := m.cfg
	cfg.Lock = ""
	if err := CheckRoom(cfg.rewrittenFolder()); err != nil {
		return nil, nil, err
	}
	p, err := startProcess(cfg, 0)
	if err != nil {
		return nil, nil, err
	}
	l = &lease{m: m, p: p, free: true}
	args := OpenArgs{Path: cfg.Path, InitArgs: cfg.InitArgs, Room: cfg.rewrittenFolder(), Fatal: p.fatalFile, DeriveIsFatal: m.deriveIsFatal()}
	if _, err := call[Info](ctx, l, OpOpen, args, openDeadline); err != nil {
		p.end()
		return nil, nil, err
	}
	return l, func() { p.end() }, nil
}
