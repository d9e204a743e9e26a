package hsm

// changingSerial is the advice for a token that a module no longer shows under its serial number, or "" if no cause is known.
func (i Info) changingSerial() string {
	if len(i.Tokens) == 0 || ProfileOf(i).Creation != InNetHSM {
		return ""
	}
	return "The module of a NetHSM shows the serial number of the instance that has answered, and none without an administrator. " +
		"Keyferry needs one that stays the same: list only one instance for this token in the module's configuration"
}
