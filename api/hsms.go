package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/hsms/modules"
)

// ListHSMs returns the HSMs of all nodes with their tokens, and the next step for each.
var ListHSMs = declare[hsms.Overview](Spec{
	Name: "ListHSMs", Summary: "List the HSMs of all nodes",
	Method: get, Path: "/hsms", May: model.MayView, Reach: Network,
}, ListHSMsRequest{})

// ListHSMsRequest is the request of ListHSMs.
type ListHSMsRequest struct {
	Refresh bool `query:"refresh,flag" json:"-"` // If present, with any value, all nodes ask their HSMs first.
}

// ListLocalHSMs returns the state of this node's PKCS#11 modules, with their versions, tokens and self-tests.
var ListLocalHSMs = declare[[]modules.View](Spec{
	Name: "ListLocalHSMs", Summary: "List the HSMs and tokens of this node",
	Method: get, Path: "/hsm", May: model.MayView, Reach: Network,
}, None{})

// ListModules returns the PKCS#11 modules of this node, and the libraries from which more can be registered.
var ListModules = declare[ListModulesResponse](Spec{
	Name: "ListModules", Summary: "List modules and libraries",
	Method: get, Path: "/hsm/modules", May: model.MayView, Reach: Network,
}, None{})

// ListModulesResponse is the response of ListModules.
type ListModulesResponse struct {
	Modules   []modules.Entry     `json:"modules"`   // The modules from the configuration file and the registered ones.
	Libraries []libraries.Library `json:"libraries"` // The libraries that root has installed on this node.
}

// RegisterModule registers a PKCS#11 module on this node, without a restart. The library is the ID of one
// that ListModules returns. It is tried first, and nothing is registered if it does not work.
// A role that is limited to slots is not enough.
var RegisterModule = declare[modules.Entry](Spec{
	Name: "RegisterModule", Summary: "Register a module",
	Method: post, Path: "/hsm/modules", May: model.MayManageSlots, Reach: Network,
}, modules.NewEntry{Library: "/opt/nfast/toolkits/pkcs11/libcknfast.so", Nickname: "nShield, rack 2"})

// ChangeModule renames, disables or enables a registered module of this node, or sets its budget of calls.
// Disabling it closes its slots. Fields that are left out stay as they are. A role that is limited to slots is not enough.
var ChangeModule = declare[modules.Entry](Spec{
	Name: "ChangeModule", Summary: "Change a module",
	Method: put, Path: "/hsm/modules/:module", May: model.MayManageSlots, Reach: Network,
}, ChangeModuleRequest{ModuleRef: exampleModule, Changes: modules.Changes{Disabled: new(true)}})

// ChangeModuleRequest is the request of ChangeModule.
type ChangeModuleRequest struct {
	ModuleRef
	modules.Changes
}

// RemoveModule removes a registered module that no slot uses from this node. Its library stays installed.
// A role that is limited to slots is not enough.
var RemoveModule = declare[None](Spec{
	Name: "RemoveModule", Summary: "Remove a module",
	Method: del, Path: "/hsm/modules/:module", May: model.MayManageSlots, Reach: Network,
}, exampleModule)

// ModuleRef names a PKCS#11 module of this node.
type ModuleRef struct {
	Module string `path:"module" json:"-"` // The name of the module.
}

var exampleModule = ModuleRef{Module: "nshield-rack-2"}
