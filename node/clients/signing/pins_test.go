package signing

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Parallel guesses get no more answers than those in a row, and do not slow down a connection that has proved the PIN.
func TestParallelGuesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newPINGuard()
		began := time.Now()
		g.mayAnswer("program", true, began)

		var answers atomic.Int32
		var guesses sync.WaitGroup
		for i := range 1000 {
			guesses.Go(func() {
				if g.mayAnswer(fmt.Sprint("guess", i), false, began) {
					answers.Add(1)
				}
			})
		}

		synctest.Wait()
		if !g.mayAnswer("program", true, began) || time.Since(began) > 0 {
			t.Errorf("a proven connection has waited for %v", time.Since(began))
		}
		g.mayAnswer("lucky guess", true, began)
		if time.Since(began) < guessDelay {
			t.Error("a right guess is revealed by a quick answer")
		}

		guesses.Wait()
		if most := freeGuesses + int32(guessWait/guessDelay) + 1; answers.Load() > most {
			t.Errorf("%d guesses were answered, and at most %d may be", answers.Load(), most)
		}
	})
}
