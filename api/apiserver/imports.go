package apiserver

import (
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keywrap"
)

func keyImportRoutes() []route {
	return []route{
		handle(api.CreateImportKey, createImportKey),
		handle(api.ListImportKeys, listImportKeys),
		handle(api.DestroyImportKeys, destroyImportKeys),
		handle(api.ImportWrappedKey, importWrappedKey),
		handle(api.CheckWrappedKey, checkWrappedKey),
	}
}

func createImportKey(c *call, q api.CreateImportKeyRequest) (keywrap.ImportKey, error) {
	if q.Seconds < 0 || q.Seconds > int(keywrap.MaxPeriod/time.Second) { // the product could overflow
		return keywrap.ImportKey{}, httperr.Invalid("an import key is valid for at least one second and at most 30 days")
	}
	c.extendDeadline(httpserve.CreateKeyTimeout)
	return c.m.ImportKeys.Create(c.ctx, c.caller(), q.Slot, time.Duration(q.Seconds)*time.Second, q.Hash)
}

func listImportKeys(c *call, q api.SlotRef) ([]keywrap.ImportKey, error) {
	return c.m.ImportKeys.List(c.ctx, q.Slot)
}

func destroyImportKeys(c *call, q api.SlotRef) (api.None, error) {
	return api.None{}, c.m.ImportKeys.DestroyAll(c.ctx, c.caller(), q.Slot)
}

func importWrappedKey(c *call, q api.ImportWrappedKeyRequest) (issuing.Created, error) {
	c.extendDeadline(httpserve.CreateKeyTimeout)
	return c.m.Issuing.UploadWrapped(c.ctx, c.caller(), q.Slot, q.NewKey, q.WrappedKey)
}

func checkWrappedKey(c *call, q api.CheckWrappedKeyRequest) (keywrap.Checked, error) {
	c.extendDeadline(httpserve.CreateKeyTimeout)
	return c.m.Issuing.CheckWrapped(c.ctx, c.caller(), q.Slot, q.WrappedKey)
}
