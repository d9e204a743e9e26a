package testenv

import "testing"

func TestChoose(t *testing.T) {
	t.Setenv("KEYFERRY_SEED", "")
	t.Setenv("KEYFERRY_SOAK", "")
	t.Setenv("KEYFERRY_HISTORIES", "")
	if a, b := Seed(t), Seed(t); a != b {
		t.Errorf("two ordinary runs get %d and %d", a, b)
	}

	for _, long := range []string{"KEYFERRY_SOAK", "KEYFERRY_HISTORIES"} {
		t.Setenv(long, "500")
		if a, b := Seed(t), Seed(t); a == b {
			t.Errorf("two runs with %s both get %d", long, a)
		}
		t.Setenv(long, "")
	}

	t.Setenv("KEYFERRY_SEED", "7")
	if got := Seed(t); got != 7 {
		t.Errorf("KEYFERRY_SEED=7 gives %d", got)
	}

	t.Setenv("KEYFERRY_SEED", "seven")
	if got, err := choose(); err == nil {
		t.Errorf("KEYFERRY_SEED=seven gives %d", got)
	}
}
