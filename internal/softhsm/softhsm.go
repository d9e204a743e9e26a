// Package softhsm writes the settings of SoftHSM, for its file softhsm2.conf.
package softhsm

// Concatenate is the mechanism that SoftHSM 2.7 added, and with which a user can make any key a part of another one.
const Concatenate = "CKM_CONCATENATE_BASE_AND_KEY"

// Settings returns a file for a directory of tokens. It switches Concatenate off, which earlier versions ignore.
func Settings(tokens string) string {
	return "directories.tokendir = " + tokens + "\nobjectstore.backend = file\nlog.level = ERROR\n" + Without(Concatenate) + "\n"
}

// Without returns the line that switches a mechanism off.
func Without(mechanism string) string {
	return "slots.mechanisms = -" + mechanism
}
