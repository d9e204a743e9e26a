package node

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/settings"
)

// Certificates and packages are judged by clocks. Nodes compare theirs whenever they ask each other how they
// are, and a node whose clock is far from another's is not certified.

// ClockLimit is how far clocks may be apart where the configuration says nothing.
const ClockLimit = 30 * time.Second

// compareClocks makes a Clock from an answer that took so long and says what time it was there meanwhile.
// began is this node's clock when it asked. Half of the way is the best guess, and as much may be wrong.
func compareClocks(began, there time.Time, took time.Duration) acts.Clock {
	return acts.Clock{Known: true, Ahead: there.Sub(began.Add(took / 2)), Within: took / 2}
}

// clockRemedy is what to do about clocks that differ.
const clockRemedy = "use the same time source (NTP) for both, and try again"

// refuseClock refuses what needs clocks that agree, where that of another node is surely off.
func (n *Node) refuseClock(c acts.Clock, name, here string) error {
	return refusePast(c, n.clockLimit(), name, here)
}

func refusePast(c acts.Clock, limit time.Duration, name, here string) error {
	if !c.Past(limit) {
		return nil
	}
	return acts.Refuse("%s, but at most %s is allowed, because clocks decide whether certificates and packages are valid: %s",
		c.Of(name, here), limit, clockRemedy)
}

// clockLimit is the setting of the cluster. A node in none goes by its own configuration.
func (n *Node) clockLimit() time.Duration {
	if m, err := n.Member(); err == nil {
		return m.Settings.ClockLimit()
	}
	return n.cfg.ClockLimit
}

// timeHeader carries the clock of a member to a node that wants to join, limitHeader how many seconds the cluster
// lets clocks be apart.
const (
	timeHeader  = "Keyferry-Time"
	limitHeader = "Keyferry-Clock-Limit"
)

// tellTime answers a node that has no identity yet, before it does anything.
func (dr *door) tellTime(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set(timeHeader, dr.m.node.cfg.Now().UTC().Format(time.RFC3339Nano))
	w.Header().Set(limitHeader, strconv.Itoa(int(dr.m.Settings.ClockLimit().Seconds())))
	w.WriteHeader(http.StatusNoContent)
}

// askTime asks a member of a cluster for its clock. It also proves that the fingerprint is right and that
// somebody answers. The limit is that of the cluster, or this node's own where the answer has none that can be.
func (n *Node) askTime(client *http.Client, req *http.Request, address string) (c acts.Clock, limit time.Duration, err error) {
	began, start := n.cfg.Now(), time.Now()
	resp, err := client.Do(req)
	if err != nil {
		return acts.Clock{}, 0, joinFailure(address, err)
	}
	resp.Body.Close()
	took := time.Since(start)
	there, err := time.Parse(time.RFC3339Nano, resp.Header.Get(timeHeader))
	if err != nil {
		return acts.Clock{}, 0,
			fmt.Errorf("the node at %s does not report its time, because it runs another version of Keyferry: upgrade the older of the two nodes", address)
	}
	limit = n.cfg.ClockLimit
	told := model.Settings{}
	if settings.Put(&told, "clock_limit", resp.Header.Get(limitHeader)) == nil && told.ClockLimit > 0 {
		limit = time.Duration(told.ClockLimit) * time.Second
	}
	return compareClocks(began, there, took), limit, nil
}
