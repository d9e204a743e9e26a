package bench

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// idle measures what a daemon and its worker take while nothing happens.
func (f *fleet) idle(b *testing.B, t *table) {
	leader, others := f.settled(b)
	time.Sleep(10 * time.Second) // for the checks after a start
	const while = 20 * time.Second
	before := [2]time.Duration{leader.computed(b), others[0].computed(b)}
	time.Sleep(while)
	part := func(d *daemon, before time.Duration) float64 {
		return 100 * (d.computed(b) - before).Seconds() / while.Seconds()
	}
	t.add("idle leader / other node, with worker: part of one core", fmt.Sprintf("%.1f %% / %.1f %%", part(leader, before[0]), part(others[0], before[1])), "", "")
	own, worker := others[0].memory(b)
	t.add("idle node: memory of daemon + worker (proportional set size)", fmt.Sprintf("%.0f + %.0f MiB", own, worker), "aim 40 MiB", fmt.Sprintf("%.1f", (own+worker)/40))
}

// processes are the daemon and its workers.
func (d *daemon) processes(b *testing.B) []string {
	pid := fmt.Sprint(d.cmd.Process.Pid)
	all := []string{pid}
	threads, err := filepath.Glob(filepath.Join("/proc", pid, "task", "*", "children")) // each thread has its own
	if err != nil || len(threads) == 0 {
		b.Fatalf("the daemon has %d threads: %v", len(threads), err)
	}
	for _, path := range threads {
		if children, err := os.ReadFile(path); err == nil {
			all = append(all, strings.Fields(string(children))...)
		}
	}
	return all
}

func (d *daemon) computed(b *testing.B) (sum time.Duration) {
	for _, pid := range d.processes(b) {
		line, err := os.ReadFile(filepath.Join("/proc", pid, "stat"))
		if err != nil {
			b.Fatal(err)
		}
		for _, ticks := range strings.Fields(string(line[bytes.LastIndexByte(line, ')')+1:]))[11:13] { // proc(5): utime, stime
			n, err := strconv.Atoi(ticks)
			if err != nil {
				b.Fatal(err)
			}
			sum += time.Duration(n) * 10 * time.Millisecond
		}
	}
	return sum
}

func (d *daemon) memory(b *testing.B) (own, workers float64) {
	for i, pid := range d.processes(b) {
		text, err := os.ReadFile(filepath.Join("/proc", pid, "smaps_rollup"))
		if err != nil {
			b.Fatal(err)
		}
		_, line, _ := strings.Cut(string(text), "\nPss:")
		kib, err := strconv.ParseFloat(strings.Fields(line)[0], 64)
		if err != nil {
			b.Fatal(err)
		}
		if i == 0 {
			own = kib / 1024
		} else {
			workers += kib / 1024
		}
	}
	return own, workers
}

// browser logs somebody in to the console.
func (f *fleet) browser(b *testing.B, d *daemon) *http.Client {
	jar, err := cookiejar.New(nil)
	if err != nil {
		b.Fatal(err)
	}
	browser := &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, MaxIdleConnsPerHost: 8},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	b.Cleanup(browser.CloseIdleConnections)
	resp, err := browser.PostForm(d.console+"/login", url.Values{"name": {f.admin.User}, "password": {f.admin.Password}})
	if err != nil || resp.StatusCode != http.StatusSeeOther {
		b.Fatalf("logging in: %v, %v", resp, err)
	}
	resp.Body.Close()
	return browser
}

// logins measures how long people wait for a password to be checked, and what memory that leaves behind. A console
// takes ten tries at once from one address.
func (f *fleet) logins(b *testing.B, t *table) {
	const people = 10
	d := f.daemons[1]
	var l load
	for range people {
		began := time.Now()
		f.browser(b, d)
		l.took = append(l.took, time.Since(began))
	}
	time.Sleep(time.Second)
	own, worker := d.memory(b)
	t.add(fmt.Sprintf("memory of daemon + worker after %d log-ins, one second later", people), fmt.Sprintf("%.0f + %.0f MiB", own, worker), "", "")
	t.add("log-in with a password", "median "+ms(l.median()), "", "")
}

// pages measures how many pages a second one node's console makes for people who are logged in.
func (f *fleet) pages(b *testing.B, t *table) {
	d := f.daemons[0]
	browser := f.browser(b, d)
	for _, page := range []string{"/slots", "/keys?view=nodes"} {
		var l load
		l.run(b, 8, round, func(int) error { return fetch(browser, d.console+page) })
		t.add("page "+page+" with a session, 8 browsers", l.String(), "", "")
	}
}

func fetch(browser *http.Client, address string) error {
	resp, err := browser.Get(address)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s, %v", address, resp.Status, err)
	}
	return nil
}
