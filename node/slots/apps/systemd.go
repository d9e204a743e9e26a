package apps

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
	"github.com/keyferry/keyferry/internal/retry"
)

const unitPoll = 100 * time.Millisecond

// denials are the errors of a restart that polkit has not allowed.
var denials = []string{"org.freedesktop.DBus.Error.AccessDenied", "org.freedesktop.DBus.Error.InteractiveAuthorizationRequired"}

// restartUnit restarts a systemd unit and waits until it is up. It uses the system bus, so that no other program is run,
// and polkit decides whether the restart is allowed.
func restartUnit(ctx context.Context, unit string) error {
	conn, err := dbus.NewSystemConnectionContext(ctx)
	if err != nil {
		return fmt.Errorf("systemd does not answer on the system bus: %w", err)
	}
	defer conn.Close()
	result := make(chan string, 1)
	if _, err := conn.RestartUnitContext(ctx, unit, "replace", result); err != nil {
		if e, ok := errors.AsType[godbus.Error](err); ok && slices.Contains(denials, e.Name) {
			return fmt.Errorf("systemd does not restart unit %s: %w; install polkit (on Debian: polkitd), "+
				"and allow the restart with the rule in the guide applications.md", unit, err)
		}
		return fmt.Errorf("systemd does not restart unit %s: %w", unit, err)
	}
	select {
	case r := <-result:
		if r != "done" {
			return fmt.Errorf("systemd's job to restart unit %s ended as %q; see journalctl -u %s", unit, r, unit)
		}
	case <-ctx.Done():
		return fmt.Errorf("systemd's job to restart unit %s has not ended in time: %w", unit, ctx.Err())
	}
	return unitUp(ctx, conn, unit)
}

// unitUp waits until a unit has started, and returns an error unless it is up or has exited successfully.
func unitUp(ctx context.Context, conn *dbus.Conn, unit string) error {
	for {
		properties, err := conn.GetUnitPropertiesContext(ctx, unit)
		if err != nil {
			return fmt.Errorf("systemd does not report the state of unit %s: %w", unit, err)
		}
		active, _ := properties["ActiveState"].(string)
		sub, _ := properties["SubState"].(string)
		switch active {
		case "active":
			return nil
		case "activating", "reloading", "deactivating":
		case "inactive":
			return nil // its job succeeded, so this is a finished oneshot unit, for example
		default:
			return fmt.Errorf("unit %s was restarted and is %s (%s) now; see journalctl -u %s", unit, active, sub, unit)
		}
		if retry.Sleep(ctx, unitPoll) != nil {
			return errors.Join(fmt.Errorf("unit %s is still %s (%s)", unit, active, sub), ctx.Err())
		}
	}
}
