// This file has the table of the operations that the daemon can ask for.

package worker

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/internal/poll"
	"github.com/keyferry/keyferry/hsm/worker/keymgmt"
	"github.com/keyferry/keyferry/hsm/worker/keyuse"
	"github.com/keyferry/keyferry/hsm/worker/selftest"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/hsm/worker/transfer"
)

// handle dispatches one call of the daemon.
func handle(w *tokens.Worker, op string, decode func(any) error) (any, error) {
	f, ok := operations[op]
	if !ok {
		return nil, &hsm.Error{Code: hsm.Internal, Detail: "unknown operation " + op}
	}
	if w.Lib == nil && op != hsm.OpOpen {
		return nil, &hsm.Error{Code: hsm.Down, Detail: "no module is loaded"}
	}
	if !describing[op] && w.Epoch > 0 { // temporary second children have the epoch 0
		w.UsesTokens.Store(true)
	}
	return f(w, decode)
}

// describing are the operations that only describe the module.
var describing = map[string]bool{hsm.OpOpen: true, hsm.OpInfo: true, hsm.OpProbe: true, hsm.OpDatabase: true}

var operations = map[string]func(*tokens.Worker, func(any) error) (any, error){
	hsm.OpOpen:      operation((*tokens.Worker).OpenModule),
	hsm.OpInfo:      operation((*tokens.Worker).Info),
	hsm.OpInitToken: operation((*tokens.Worker).InitToken),
	hsm.OpLogin:     operation((*tokens.Worker).Login),
	hsm.OpLogout:    operation((*tokens.Worker).Logout),
	hsm.OpSetCode:   operation((*tokens.Worker).SetCode),
	hsm.OpObjects:   operation((*tokens.Worker).Objects),
	hsm.OpReread:    operation((*tokens.Worker).Reread),
	hsm.OpNamed:     operation((*tokens.Worker).Named),
	hsm.OpHasID:     operation((*tokens.Worker).HasID),
	hsm.OpFind:      operation((*tokens.Worker).FindKeys),
	hsm.OpGlanced:   operation((*tokens.Worker).Glanced),
	hsm.OpGlance:    operation((*tokens.Worker).Glance),
	hsm.OpPublic:    operation((*tokens.Worker).PublicObjects),
	hsm.OpContents:  operation((*tokens.Worker).Contents),
	hsm.OpDatabase:  operation((*tokens.Worker).Database),
	hsm.OpGenerate:  operation(keymgmt.Generate),
	hsm.OpDestroy:   operation(keymgmt.Destroy),
	hsm.OpRemove:    operation(keymgmt.Remove),
	hsm.OpSeal:      operation(keymgmt.Seal),
	hsm.OpFreeze:    operation(keymgmt.Freeze),
	hsm.OpRename:    operation(keymgmt.Rename),
	hsm.OpAdapt:     operation(keymgmt.Adapt),

	hsm.OpSetAttributes: operation(keymgmt.SetAttributes),

	hsm.OpSign:            operation(keyuse.Sign),
	hsm.OpSecret:          operation(keyuse.UseSecret),
	hsm.OpCatalog:         operation(keyuse.Catalog),
	hsm.OpDecrypt:         operation(keyuse.Decrypt),
	hsm.OpRandom:          operation(keyuse.Random),
	hsm.OpAgree:           operation(keyuse.Agree),
	hsm.OpStore:           operation(keymgmt.Store),
	hsm.OpStoreData:       operation(keymgmt.StoreData),
	hsm.OpSweep:           operation(keymgmt.Sweep),
	hsm.OpExport:          operation(transfer.Export),
	hsm.OpAddress:         operation(transfer.Address),
	hsm.OpWrap:            operation(transfer.Wrap),
	hsm.OpImport:          operation(transfer.Import),
	hsm.OpUnwrap:          operation(transfer.Unwrap),
	hsm.OpTry:             operation(transfer.Try),
	hsm.OpMakeLock:        operation(transfer.MakeLock),
	hsm.OpOpenLock:        operation(transfer.OpenLock),
	hsm.OpTakeShare:       operation(transfer.TakeShare),
	hsm.OpUseShare:        operation(transfer.UseShare),
	hsm.OpUnlock:          operation(transfer.Unlock),
	hsm.OpUnwrapForRewrap: operation(transfer.UnwrapForRewrap),
	hsm.OpRewrap:          operation(transfer.Rewrap),
	hsm.OpRelay:           operation(transfer.Relay),
	hsm.OpBond:            operation(transfer.Bond),
	hsm.OpEnd:             operation(transfer.End),
	hsm.OpTouch:           operation((*tokens.Worker).Touch),
	hsm.OpSelfTest:        operation(selftest.Run),
	hsm.OpStopTests:       operation(selftest.Stop),
	hsm.OpRecheck:         operation(selftest.Recheck),
	hsm.OpCreates:         operation(selftest.Creates),
	hsm.OpPIVSlots:        operation(keymgmt.PIVSlots),
	hsm.OpWritePIV:        operation(keymgmt.WritePIV),
	hsm.OpProbe:           operation(selftest.Probe),

	hsm.OpTestProgress: operation(selftest.Progress),

	hsm.OpCardChanged:   operation((*tokens.Worker).CardChanged),
	hsm.OpOfficer:       operation((*tokens.Worker).LoginOfficer),
	hsm.OpOfficerStore:  operation(transfer.StoreDomain),
	hsm.OpProveDomain:   operation(transfer.ProveDomain),
	hsm.OpDropDomains:   operation(transfer.DropDomains),
	hsm.OpProtect:       operation(transfer.ProtectKeys),
	hsm.OpWrapForDomain: operation(transfer.WrapForDomain),

	poll.OpPoll:   operation((*tokens.Worker).Poll),
	poll.OpSample: operation((*tokens.Worker).Sample),
	poll.OpShows:  operation((*tokens.Worker).Shows),

	hsm.OpWrappingKeys:    operation(transfer.WrappingKeys),
	hsm.OpTestWrappingKey: operation(transfer.TestWrappingKey),
	hsm.OpBeginUnder:      operation(transfer.BeginUnder),

	hsm.OpDerive:      operation(keyuse.Derive),
	hsm.OpWrapDataKey: operation(keyuse.WrapDataKey),
	hsm.OpUseDataKey:  operation(keyuse.UseDataKey),
	hsm.OpTestDataKey: operation(keyuse.TestDataKeys),

	hsm.OpWrapFor:      operation(transfer.WrapFor),
	hsm.OpExportHashes: operation(transfer.ExportHashes),
	hsm.OpImportHashes: operation(transfer.ImportHashes),
	hsm.OpOpenWrapped:  operation(transfer.OpenWrapped),
}

func operation[A, R any](f func(*tokens.Worker, A) (R, error)) func(*tokens.Worker, func(any) error) (any, error) {
	return func(w *tokens.Worker, decode func(any) error) (any, error) {
		var args A
		if err := decode(&args); err != nil {
			return nil, err
		}
		reply, err := f(w.WorkerFor(args), args)
		if err != nil {
			return nil, err
		}
		return reply, nil
	}
}
