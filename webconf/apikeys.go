package webconf

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/inventory"
)

// apiRename gives a key on this node's token other names.
func apiRename(c *call, q inventory.NewNames) (map[string]string, error) {
	return c.changeKey(func(ctx context.Context, slot, fp string) error { return c.m.Keys.Rename(ctx, c.actor, slot, fp, q) })
}

// apiRemoveKey removes a key from this node's token.
func apiRemoveKey(c *call, q struct {
	Name string `json:"name"` // label here, or ID where there is none: so that nobody removes another key
	Last bool   `json:"last"` // the last copy may go, too
}) (map[string]string, error) {
	return c.changeKey(func(ctx context.Context, slot, fp string) error {
		return c.m.Keys.RemoveHere(ctx, c.actor, slot, fp, q.Name, q.Last)
	})
}

// findKey is the slot and the fingerprint of the key that the address names in any way.
func (c *call) findKey() (slot, fingerprint string, err error) {
	slot, name := c.theKey()
	fingerprint, err = c.m.Keys.Find(slot, name)
	return slot, fingerprint, err
}

func (c *call) changeKey(change func(ctx context.Context, slot, fingerprint string) error) (map[string]string, error) {
	slot, fp, err := c.findKey()
	if err != nil {
		return nil, err
	}
	if err := change(c.Request().Context(), slot, fp); err != nil {
		return nil, err
	}
	done := map[string]string{"slot": slot, "fingerprint": fp, "node": c.m.Name()}
	if same := coverage.SameToken(c.m.State().Slots[slot], c.m.Name()); len(same) > 0 {
		done["same_token"] = strings.Join(same, " ") // other nodes for which it is done by that
	}
	return done, nil
}

// apiReady answers once the keys are on enough nodes or the wait is over, whichever is sooner. The answer for one key
// is that key's alone.
func apiReady(c *call) error {
	all, err := waitForKeys(c)
	switch {
	case err != nil:
		return err
	case len(all.Keys) == 1:
		return c.JSON(http.StatusOK, all.Keys[0])
	}
	return c.JSON(http.StatusOK, all)
}

func waitForKeys(c *call) (r coverage.Readinesses, err error) {
	nodes, err := optionalNumber(c.QueryParam("nodes"))
	if err != nil {
		return r, err
	}
	seconds, err := optionalNumber(c.QueryParam("wait"))
	if err != nil {
		return r, err
	}
	keys, err := coverage.WantedKeys(c.Param("label"), c.QueryParams()["label"], c.QueryParams()["id"], int(min(nodes, 1e6)))
	if err != nil {
		return r, err
	}
	wait := min(time.Duration(min(seconds, 3600))*time.Second, maxWait)
	c.patience(wait + lookTime)
	ctx, cancel := context.WithCancel(c.Request().Context())
	defer cancel()
	defer context.AfterFunc(c.srv.running, cancel)()
	r, err = c.m.Keys.AllReady(ctx, keys, wait)
	if errors.Is(err, context.Canceled) && c.srv.running.Err() != nil {
		err = httperr.New(http.StatusServiceUnavailable, api.Unavailable, "this node is shutting down: try again when it is running")
	}
	return r, err
}
