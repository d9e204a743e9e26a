package hsm

import (
	"fmt"
	"regexp"
)

var returnName = regexp.MustCompile(`CKR_[A-Z0-9_]+`)

// Answer returns what the module has returned, and from which call, as far as that is known. It names no object.
func (e *Error) Answer() string {
	if e.RV == 0 {
		return e.Call
	}

	answer := returnName.FindString(e.Detail)
	if answer == "" {
		answer = fmt.Sprintf("CKR 0x%X", e.RV)
	}
	if e.Call != "" {
		answer += " from " + e.Call
	}
	return answer
}
