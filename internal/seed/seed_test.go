package seed

import "testing"

func TestChoose(t *testing.T) {
	t.Setenv("KEYFERRY_SEED", "")
	t.Setenv("KEYFERRY_SOAK", "")
	if a, b := For(t), For(t); a != b {
		t.Errorf("two runs of one commit get %d and %d", a, b)
	}
	t.Setenv("KEYFERRY_SOAK", "500")
	if a, b := For(t), For(t); a == b {
		t.Errorf("two long runs both get %d", a)
	}
	t.Setenv("KEYFERRY_SEED", "7")
	if got := For(t); got != 7 {
		t.Errorf("KEYFERRY_SEED=7 gives %d", got)
	}
	t.Setenv("KEYFERRY_SEED", "seven")
	if got, err := choose(); err == nil {
		t.Errorf("KEYFERRY_SEED=seven gives %d", got)
	}
}
