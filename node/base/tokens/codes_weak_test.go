package tokens

import "testing"

func TestOnlyNewCodesMustBeHardToGuess(t *testing.T) {
	for code, weak := range map[string]bool{"password": true, "Password1": true, "12345678": true, "plum river 4711": false, "73914628": false} {
		if err := CheckCode([]byte(code), 0, 0); (err != nil) != weak {
			t.Errorf("%q as a new code: %v", code, err)
		}
		if err := CheckGivenCode([]byte(code), 0, 0); err != nil {
			t.Errorf("%q as the code of programs: %v", code, err)
		}
	}
}
