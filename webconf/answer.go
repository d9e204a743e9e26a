package webconf

import (
	"io"
	"net/http"

	"github.com/keyferry/keyferry/internal/httpserve"
	"github.com/keyferry/keyferry/node/acts"
)

// Handlers of the JSON API are made of typed functions: what is asked goes in, what is answered comes out.

// answer is a handler that answers with what f returns.
func answer[A any](f func(*call) (A, error)) func(*call) error {
	return func(c *call) error {
		a, err := f(c)
		if err != nil {
			return err
		}
		status := http.StatusOK
		if s, ok := any(a).(interface{ status() int }); ok {
			status = s.status()
		}
		if status == http.StatusNoContent {
			return c.NoContent(status)
		}
		return c.JSON(status, a)
	}
}

// answerTo is answer for a request with a JSON body.
func answerTo[Q, A any](f func(*call, Q) (A, error)) func(*call) error {
	return answer(func(c *call) (a A, err error) {
		var q Q
		if err := c.decode(&q); err != nil {
			return a, err
		}
		return f(c, q)
	})
}

// answerAbout is answerTo for a request about something that has to exist. If it does not, nothing is said about the body.
func answerAbout[S, Q, A any](find func(*call) (S, error), f func(*call, S, Q) (A, error)) func(*call) error {
	return func(c *call) error {
		s, err := find(c)
		if err != nil {
			return err
		}
		return answerTo(func(c *call, q Q) (A, error) { return f(c, s, q) })(c)
	}
}

// answerFile is answer for a request whose body is a file of the given type. f reads it as it comes.
func answerFile[A any](kind string, f func(*call, io.Reader) (A, error)) func(*call) error {
	return answer(func(c *call) (a A, err error) {
		if err := c.kind(kind); err != nil {
			return a, err
		}
		c.patience(uploadTime)
		if a, err = f(c, c.Request().Body); err != nil {
			httpserve.DrainBody(c)
		}
		return a, err
	})
}

// nothing is the answer where there is none.
type nothing struct{}

func (nothing) status() int { return http.StatusNoContent }

// accepted answers with a job that has just begun.
type accepted struct{ acts.Job }

func (accepted) status() int { return http.StatusAccepted }

func (c *call) begun(j *acts.Job, err error) (accepted, error) {
	if err != nil {
		return accepted{}, err
	}
	now, err := c.job(j.ID, 0) // a copy: the job goes on writing its own
	return accepted{now}, err
}

// waitStatus is that of an answer which may have to wait for an approval.
func waitStatus(waits string) int {
	if waits != "" {
		return http.StatusAccepted
	}
	return http.StatusOK
}
