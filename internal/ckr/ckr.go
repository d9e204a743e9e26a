// Package ckr names the return values of PKCS#11 by which the daemon decides. The library that defines them needs cgo.
package ckr

// Values of CK_RV.
const (
	ArgumentsBad          = 0x07
	DeviceError           = 0x30 // modules return it for lasting failures as well as for passing ones
	MechanismParamInvalid = 0x71
	UserAlreadyLoggedIn   = 0x100
)
