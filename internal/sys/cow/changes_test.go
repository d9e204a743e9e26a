package cow

import (
	"runtime"
	"slices"
	"testing"
	"time"
)

func TestChanged(t *testing.T) {
	a := map[string]int{"a": 1}
	b := map[string]int{"a": 2}
	c := map[string]int{"a": 2, "c": 1}
	refused := map[string]int{"a": 3}
	Record(a, refused, []string{"a"})
	Record(a, b, []string{"a"})
	Record(b, c, []string{"c"})

	for _, x := range []struct {
		before, after map[string]int
		want          []string
	}{{b, c, []string{"c"}}, {a, c, []string{"c", "a"}}, {c, a, nil}, {refused, c, nil}, {nil, c, nil}, {c, nil, nil}} {
		if got, known := Changed(x.before, x.after); known != (x.want != nil) || !slices.Equal(got, x.want) {
			t.Errorf("from %v to %v: %v, %v", x.before, x.after, got, known)
		}
	}

	for left, began := 1, time.Now(); left > 0; time.Sleep(time.Millisecond) {
		runtime.GC()
		if time.Since(began) > time.Minute {
			t.Fatal("the history outlives its maps")
		}
		history.Lock()
		left = len(history.steps)
		history.Unlock()
	}
}
