package clientcmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func appShow(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "show APPLICATION",
		Short: "Show an application: its state on each node, and where its authentication codes are",
		Args:  cobra.ExactArgs(1),
		RunE: base.Call(a, api.GetApplication, base.FromArgs(appRef), func(s api.GetApplicationResponse, row func(...any)) {
			row("Application", s.Name)
			row("Slots", base.OrDash(strings.Join(s.Slots, ",")))
			row("Starts after", base.OrDash(strings.Join(s.After, ",")))
			row("Restart", strings.TrimSpace(s.Restart.Kind+" "+s.Restart.Target))
			row("Codes", deliveryText(s.Delivery))
			for _, n := range slices.Sorted(maps.Keys(s.States)) {
				row("On "+n, stateText(s, n))
			}
			for _, f := range s.Files {
				row("Slot "+f.Slot, f.URI, map[bool]string{true: "exists", false: "missing: " + f.Problem}[f.There])
			}
		}),
	}
}

func deliveryText(d model.Delivery) string {
	text := d.Kind
	if d.Kind == model.DeliverFile {
		text = fmt.Sprintf("file, owned by %s, mode %s", ownerText(d), d.Mode)
	}
	if d.Manual {
		text += ", also of stored, manual and shared slots"
	}
	return text
}

func ownerText(d model.Delivery) string {
	owner := cmp.Or(d.Owner, "the daemon's user")
	if d.Group == "" {
		return owner
	}
	return owner + " and the group " + d.Group
}

func stateText(s api.GetApplicationResponse, n string) string {
	var parts []string
	if w := s.States[n].Waits; w != "" {
		parts = append(parts, "waits for "+w)
	}
	if s.HasTurn(n, time.Now()) {
		parts = append(parts, "restarting")
	}
	if r, ok := s.Runs[n]; ok && r.OK {
		parts = append(parts, "restarted "+base.Ago(r.Time)+": "+r.Reason)
	} else if ok {
		parts = append(parts, fmt.Sprintf("restart failed %s (attempt %d of %d): %s", base.Ago(r.Time), r.Try, r.Tries, r.Detail))
	}
	if t := s.States[n].Again; !t.IsZero() {
		parts = append(parts, "next attempt at "+t.Local().Format(time.TimeOnly))
	}
	if h := s.States[n].Hold; h.Cause != "" {
		parts = append(parts, strings.TrimSpace("the next restart is postponed, because "+h.Cause+". "+h.Remedy))
	}
	if why := s.States[n].NoCode; why != "" {
		parts = append(parts, why)
	}
	return cmp.Or(strings.Join(parts, "; "), "nothing to report")
}
