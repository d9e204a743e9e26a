package base

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
)

// A new secret is shown in the answer to a form, and often replaces an earlier one. A browser sends that form again when the page is
// reloaded, which would void the secret that the person has just passed on. So the console numbers the secrets that it shows, and such a
// form carries the latest number as its stamp (template "once"). A form is refused if its secret was shown after its stamp. A script that
// sends no stamp gets a new secret each time.

const (
	stampField = "stamp"

	// maxShown bounds the remembered secrets. A form that is older than all of them must be opened again.
	maxShown = 1000
)

// A secretFor says who has asked for a secret, and what for.
type secretFor struct{ account, path, subject string }

// shownSecrets remembers when secrets were shown, and nothing of the secrets themselves.
type shownSecrets struct {
	turns sync.Map // by account: a *sync.Mutex that is held while a form with a stamp is handled

	mu             sync.Mutex
	oldest, latest uint64 // the range of stamps that can be judged
	shown          map[secretFor]uint64
}

// newShownSecrets starts at a random number, so that a stamp from before a restart is out of range.
func newShownSecrets() *shownSecrets {
	first := rand.Uint64N(1 << 62)
	return &shownSecrets{oldest: first, latest: first, shown: map[secretFor]uint64{}}
}

// stamp returns the stamp for a form that is rendered now.
func (s *shownSecrets) stamp() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strconv.FormatUint(s.latest, 10)
}

// add records that a secret is being shown.
func (s *shownSecrets) add(what secretFor) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.latest++
	s.shown[what] = s.latest
	if len(s.shown) > maxShown {
		s.oldest = slices.Min(slices.Collect(maps.Values(s.shown)))
		maps.DeleteFunc(s.shown, func(_ secretFor, number uint64) bool { return number == s.oldest })
	}
}

// refusal says why a form with a stamp must not be handled. It is empty if the form may be.
func (s *shownSecrets) refusal(what secretFor, stamp string) string {
	s.mu.Lock()
	defer s.mu.Unlock()

	number, err := strconv.ParseUint(stamp, 10, 64)
	switch {
	case err != nil || number < s.oldest || number > s.latest:
		return "Nothing was changed, because this form is too old, or from before a restart of the node. If you have not sent it before, fill it in again."
	case s.shown[what] > number:
		return "This was already done, so nothing was changed. The secret that you were shown was not replaced, and cannot be shown again. " +
			"If you have lost it, create another one."
	}
	return ""
}

// secretFor returns what the form of this request asks a secret for. Forms that create something name it in one of two fields.
func (c *Call) secretFor() secretFor {
	sent := c.Request().PostForm
	return secretFor{c.Actor.Name, Clipped(c.Request().URL.Path, 300), Clipped(cmp.Or(sent.Get("name"), sent.Get("node")), 100)}
}

// runOnce runs the handler of a route, unless its form has already been answered with a secret.
func (r Route) runOnce(c *Call) error {
	stamp := c.Request().PostForm.Get(stampField)
	if stamp == "" || c.Session == nil || c.Actor.Kind == "" {
		return r.run(c)
	}

	entry, _ := c.Console.secrets.turns.LoadOrStore(c.Actor.Name, new(sync.Mutex))
	turn := entry.(*sync.Mutex)
	turn.Lock()
	defer turn.Unlock()

	why := c.Console.secrets.refusal(c.secretFor(), stamp)
	if why == "" {
		return r.run(c)
	}

	c.Warn(why)
	if err := c.Session.Save(c.Response(), c.Request()); err != nil {
		return err
	}
	return c.SeeOther(c.pageOfForm())
}

// recordSecret notes that the answer to this form shows a secret. If the request was abandoned and AnswerOnce keeps no answer for it,
// nobody sees its secret. The next one must then get another.
func (c *Call) recordSecret() {
	if c.Request().Context().Err() == nil {
		c.Console.secrets.add(c.secretFor())
	}
}
