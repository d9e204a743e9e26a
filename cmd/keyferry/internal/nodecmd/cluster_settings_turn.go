package nodecmd

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/members/settings"
)

// commandLease is more than the time for which a command on another node holds the settings. A person in WebConf holds them for minutes.
const commandLease = 3 * time.Second

// changeSettingsInTurn changes settings after the commands that do so on other nodes, and says if they were set like that before.
func changeSettingsInTurn(ctx context.Context, a *base.App, q api.ChangeSettingsRequest) (after settings.View, refusal error) {
	for until := time.Now().Add(commandLease); ; {
		before, err := api.GetSettings.Call(ctx, a.Client(), api.None{})
		if err != nil {
			return before, err
		}

		if refusal == nil || before.Lease == nil { // each refusal is in the audit log, so try again only when that can succeed
			after, refusal = api.ChangeSettings.Call(ctx, a.Client(), q)
		}
		if refusal == nil && slices.Equal(before.Settings, after.Settings) {
			a.Note("Unchanged: the settings had these values already.")
		}
		if api.CodeOf(refusal) != api.Conflict || time.Now().After(until) {
			return after, refusal
		}

		if err := retry.Sleep(ctx, 100*time.Millisecond); err != nil {
			return after, refusal
		}
	}
}
