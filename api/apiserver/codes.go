package apiserver

import (
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
)

func codeRoutes() []route {
	return []route{
		handle(api.ActivateSlot, activateSlot),
		handle(api.ActivateSlots, activateSlots),
		handle(api.GetUnsavedKeys, getUnsavedKeys),
		handle(api.DeactivateSlot, deactivateSlot),
		handle(api.ChangeCode, changeCode),
		handle(api.SetMode, setMode),
		handle(api.RotateCode, rotateCode),
		handle(api.TryCode, tryCode),
		handle(api.SetRotation, setRotation),
		handle(api.ListForecasts, listForecasts),
	}
}

func activateSlot(c *call, q api.CodeRequest) (slots.View, error) {
	return c.slotAfter(q.Slot, c.m.Slots.Activate(c.ctx, c.caller(), q.Slot, q.Code))
}

var errPassphraseOnNetwork = httperr.New(http.StatusForbidden, api.NotOnNetwork,
	"a custodian's passphrase or smart card is not accepted with an API token: use it in WebConf under Slots, or run the command on a node")

func activateSlots(c *call, q api.ActivateSlotsRequest) (api.StartedJob, error) {
	// Giving a share is an approval, and a token never approves.
	if c.actor.Kind != model.ByConsole && (q.Account != "" || len(q.Passphrase) > 0 || q.Answer != "") {
		return api.StartedJob{}, errPassphraseOnNetwork
	}
	if q.Account != "" && len(q.Codes) > 0 { // the codes would be recorded as the custodian's
		return api.StartedJob{}, httperr.Invalid("send codes and a custodian's passphrase in separate requests")
	}

	a := custody.Activation{Nodes: q.Nodes, Passphrase: q.Passphrase, Answer: []byte(q.Answer), As: q.Account, Requests: q.Requests, TryAll: q.TryAll}
	for _, code := range q.Codes {
		if err := c.authorize(model.MayActivate, code.Slot); err != nil {
			return api.StartedJob{}, err
		}
		a.Codes = append(a.Codes, custody.CodeFor(code))
	}
	return c.started(c.m.Custody.Activate(c.ctx, c.caller(), a))
}

func getUnsavedKeys(c *call, q api.SlotRef) (backups.Unsaved, error) {
	if _, err := c.m.Slots.One(q.Slot); err != nil {
		return backups.Unsaved{}, err
	}
	return c.m.Unsaved(c.ctx, q.Slot), nil
}

func deactivateSlot(c *call, q api.DeactivateSlotRequest) (api.DeactivateSlotResponse, error) {
	c.extendDeadline(httpserve.TransferTimeout)
	skipBackup := q.Backup != nil && !*q.Backup
	unsaved, err := c.m.Deactivate(c.ctx, c.caller(), q.Slot, skipBackup)
	v, err := c.slotAfter(q.Slot, err)
	return api.DeactivateSlotResponse{View: v, Unsaved: unsaved}, err
}

func changeCode(c *call, q api.ChangeCodeRequest) (slots.View, error) {
	return c.slotAfter(q.Slot, c.m.Slots.ChangeCode(c.ctx, c.caller(), q.Slot, q.Old, q.New))
}

func setMode(c *call, q api.SetModeRequest) (slots.View, error) {
	withoutDomain := q.WithDomain != nil && !*q.WithDomain
	return c.slotAfter(q.Slot, c.m.SetMode(c.ctx, c.caller(), q.Slot, q.Mode, q.Old, q.New, withoutDomain))
}

func rotateCode(c *call, q api.SlotRef) (slots.View, error) {
	return c.slotAfter(q.Slot, c.m.Slots.Rotate(c.ctx, c.caller(), q.Slot))
}

func tryCode(c *call, q api.TryCodeRequest) (slots.View, error) {
	if q.Again {
		return c.slotAfter(q.Slot, c.m.Slots.RetryCode(c.ctx, c.caller(), q.Slot))
	}
	return c.slotAfter(q.Slot, c.m.Slots.TryCode(c.ctx, c.caller(), q.Slot))
}

// setRotation does not return the slot, which may have no token on this node.
func setRotation(c *call, q api.SetRotationRequest) (api.SetRotationResponse, error) {
	return api.SetRotationResponse{Slot: q.Slot, RotateEvery: q.Days}, c.m.Slots.SetRotation(c.ctx, c.caller(), q.Slot, q.Days)
}

func listForecasts(c *call, q api.ListForecastsRequest) ([]coverage.Forecast, error) {
	list := c.situation().Forecasts()
	slices.SortFunc(list, func(a, b coverage.Forecast) int { return strings.Compare(a.Node, b.Node) })
	if q.Node == "" {
		return orEmpty(list), nil
	}
	if list = slices.DeleteFunc(list, func(f coverage.Forecast) bool { return f.Node != q.Node }); len(list) == 0 {
		return nil, httperr.NotFound("the cluster has no node with this name")
	}
	return list, nil
}
