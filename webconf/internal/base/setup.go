package base

import "errors"

// startState is what a session of the first start holds.
type startState struct {
	Entered     bool   // the code was right
	Address     string // of the member to join through
	Fingerprint string // that it showed
	Requested   string // SHA-256 of the key for which a certificate was requested
	Joining     *Form  // the form of the attempt to join, without its secrets, until its failure was shown
	Left        bool   // the browser has been told of the other certificate
}

// ErrNoCode says that the one-time code was not entered in this browser, or too long ago.
var ErrNoCode = errors.New("enter the setup code first")

// FromStart finds the session of a request to a new node.
func (c *Call) FromStart() error {
	session, err := c.Console.starts.Open(c.Request())
	if err != nil {
		return err
	}
	c.Start, c.Started = session, session.Data.Entered
	return nil
}

// SaveStart stores the session of the first start.
func (c *Call) SaveStart() error { return c.Start.Save(c.Response(), c.Request()) }

// StartCrumbs returns the breadcrumbs of the pages of a new node.
func StartCrumbs() []Crumb { return []Crumb{{"First start", "/"}} }
