package webconf

import "github.com/keyferry/keyferry/node/acts"

type logAnswer struct {
	Text string `json:"text"`
}

// apiLog returns the last lines of the daemon's log, also on a node that is new or sealed.
func apiLog(c *call) (logAnswer, error) {
	if c.srv.recent == nil {
		return logAnswer{}, acts.Refuse("this daemon keeps no log in memory")
	}
	return logAnswer{c.srv.recent.String()}, nil
}
