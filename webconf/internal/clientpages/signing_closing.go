package clientpages

import (
	"fmt"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// offeredPeriods are the choices of the form that opens a client.
var offeredPeriods = []time.Duration{5 * time.Minute, 15 * time.Minute, usualPeriod, time.Hour, 2 * time.Hour, 4 * time.Hour, 8 * time.Hour, 24 * time.Hour,
	7 * 24 * time.Hour}

const usualPeriod = 30 * time.Minute

// CanOpen reports whether opening the client would let its program work.
func (v clientView) CanOpen() bool {
	return v.Closed && !v.Expired && !v.Ended() && (!v.InDoubt() || !v.PKCS11 || v.OnNodes || v.Enrolled())
}

// CanClose reports whether the client is open, and has not expired.
func (v clientView) CanClose() bool { return !v.Closed && !v.Expired }

// CanKeepClosed reports whether closing a closed client would end its alert, or withdraw a request to open it.
func (v clientView) CanKeepClosed() bool {
	return (v.AwaitsDecision() || v.openingRequested) && !v.Ended() && !v.Expired
}

func openClientPage(c *base.Call) error { return showOpenClient(c, base.NewForm("open", nil)) }

func showOpenClient(c *base.Call, f *base.Form) error {
	client, err := managedClient(c)
	if err != nil {
		return err
	}

	endless := client.Closed && client.OpenUntil.IsZero() // it was open without an end before a restore or a forced recovery
	var periods []base.Choice
	for _, d := range offeredPeriods {
		periods = append(periods, base.Choice{Value: strconv.Itoa(int(d.Seconds())), Words: "For " + model.PeriodWords(d), Chosen: d == usualPeriod && !endless})
	}
	periods = append(periods, base.Choice{Value: "0", Words: "Until it is closed", Chosen: endless})

	use := "An open client can use its keys. If approval is needed, the period begins with the last one."
	if !client.At(c.Glance().Now).Closed {
		use = "The client is open. Choose how long it stays open from now on."
	}

	path := paths.SigningClient(client.Name)
	return c.Show(base.Dialog{Title: "Open " + client.Name, Nav: base.ProgramsPath, Crumbs: []base.Crumb{{Text: client.Name, Path: path}}, Back: path,
		Guide: "clients#open-and-close-a-client",
		Text:  []string{use},
		Fields: []base.Input{{Name: "seconds", Label: "How long", Type: "select", Choices: periods},
			{Name: "reason", Label: "Reason", Hint: "For the approvers and the audit log.", Optional: true}},
		Action: path + "/open", Button: "Open client"}.Page(f))
}

func openSigningClient(c *base.Call) error {
	f := c.ReadForm("open")
	name := c.Param("name")
	seconds, err := strconv.Atoi(f.Text("seconds"))
	if err != nil {
		f.Fail("seconds", "Choose how long the client is open.")
		return showOpenClient(c, f)
	}

	if err := c.Member.Signing.Open(c.Request().Context(), c.Caller(), name, seconds, f.Text("reason")); err != nil {
		return c.ShowAgain(f, model.FieldOf(err), err, showOpenClient)
	}
	return c.Done(paths.SigningClient(name), fmt.Sprintf("The client %s has been opened.", name))
}

// resumeSigningClient opens a client without an end.
func resumeSigningClient(c *base.Call) error {
	f := c.ReadForm("resume")
	name := f.Text("name")
	if err := c.Member.Signing.Reopen(c.Request().Context(), c.Caller(), name); err != nil {
		return c.ShowAgain(f, "", err, showPrograms)
	}
	return c.Done(base.ProgramsPath, fmt.Sprintf("The client %s has been opened.", name))
}

func closeSigningClient(c *base.Call, client model.Client) error {
	f := c.ReadForm("close")
	unconfirmed, err := c.Member.CloseClient(c.Request().Context(), c.Caller(), client.Name, f.Text("reason"), 0)
	if err != nil {
		return c.ShowAgain(f, "", err, showPrograms)
	}

	path := paths.SigningClient(client.Name)
	if len(unconfirmed) > 0 {
		c.Warn(fmt.Sprintf("The client %s is closed, but %s.", client.Name, words.Unconfirmed(unconfirmed)))
		return c.SeeOther(path)
	}
	return c.Done(path, fmt.Sprintf("The client %s is closed on all nodes.", client.Name))
}
