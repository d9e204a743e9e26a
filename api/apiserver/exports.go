package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/export"
)

func exportRoutes() []route {
	return []route{
		handle(api.ListExports, listExports),
		handle(api.OpenExport, openExport),
		handle(api.CloseExport, closeExport),
		handle(api.ExportKey, exportKey),
	}
}

func listExports(c *call, _ api.None) (export.Overview, error) {
	return c.m.Exports.List(c.m.State()), nil
}

func openExport(c *call, q api.OpenExportRequest) (model.Export, error) {
	return c.m.Exports.Open(c.ctx, c.caller(),
		export.Opening{Slot: q.Slot, Keys: q.Keys, Recipient: q.Recipient, PublicKey: q.PublicKey, Seconds: q.Seconds, Reason: q.Reason})
}

func closeExport(c *call, q api.CloseExportRequest) (api.None, error) {
	return api.None{}, c.m.Exports.Close(c.ctx, c.caller(), q.Slot, q.Recipient)
}

func exportKey(c *call, q api.ExportKeyRequest) (export.Wrapped, error) {
	c.extendDeadline(httpserve.CreateKeyTimeout)
	return c.m.Exports.Export(c.ctx, c.caller(), export.Request{Slot: q.Slot, Key: q.Key, Recipient: q.Recipient, Hash: q.Hash})
}
