// Package deviations tests package hsm on stand-ins that deviate from PKCS#11 in random combinations. Where a reference path of plain
// calls can copy a key, Keyferry must too, or name a protection that the device lacks. The self-test must predict whether keys are
// copied, backed up and restored, and a worker that is killed must harm no object of another program. Results are read from the SoftHSM
// behind the stand-in, without Keyferry's code.
package deviations
