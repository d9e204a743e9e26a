// Package deviations tests package hsm on stand-ins that deviate from PKCS#11 in random combinations. On each, the self-test must
// predict whether keys are copied, backed up and restored, and a worker that is killed must harm no object of another program.
// Results are read from the SoftHSM behind the stand-in, without Keyferry's code.
package deviations
