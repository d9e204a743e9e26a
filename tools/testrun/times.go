package main

import (
	"cmp"
	"crypto/ecdh"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// times are processor seconds, with those that calibrate took on the same machine.
type times struct {
	seconds     map[program]float64
	calibration float64
}

const (
	growth = 1.25 // from which a time is marked
	noise  = 3.0  // seconds; smaller times are summed up, and smaller differences are not marked

	timesHead = "# Processor seconds of each test program and its children, without compiling. make record-times writes this file.\ncalibration %f\n"
)

// calibrate returns the processor time of a fixed computation, by which times of different machines are compared.
func calibrate() float64 {
	before := processorTime(unix.RUSAGE_SELF)
	key, _ := ecdh.X25519().NewPrivateKey(make([]byte, 32)) // only the length is checked
	for range 400 {
		key.ECDH(key.PublicKey())
	}
	return processorTime(unix.RUSAGE_SELF) - before
}

func processorTime(who int) float64 {
	var u unix.Rusage
	unix.Getrusage(who, &u) // fails only for wrong arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}

// add keeps the mean of the calibrations, which follows the machine's speed over the whole run.
func (t *times) add(p program, seconds, calibration float64) {
	t.seconds[p] = seconds
	t.calibration += (calibration - t.calibration) / float64(len(t.seconds))
}

// with returns the table with the rows of the suites that were measured again, scaled to the table's machine.
func (t times) with(measured times) times {
	rows := maps.Clone(t.seconds)
	for p := range measured.seconds {
		maps.DeleteFunc(rows, func(old program, _ float64) bool { return old.suite == p.suite })
	}
	for p, seconds := range measured.seconds {
		rows[p] = seconds * t.calibration / measured.calibration
	}
	return times{rows, t.calibration}
}

func (t times) encode() []byte {
	var rows []string
	for p, seconds := range t.seconds {
		rows = append(rows, fmt.Sprintf("%-16s %-32s %6.1f\n", p.suite, p.pkg, seconds))
	}
	slices.Sort(rows)
	return append(fmt.Appendf(nil, timesHead, t.calibration), strings.Join(rows, "")...)
}

func readTimes(path string) (times, error) {
	t := times{seconds: map[program]float64{}}
	text, err := os.ReadFile(path)
	if err != nil {
		return t, err
	}

	in := strings.NewReader(string(text))
	_, err = fmt.Fscanf(in, timesHead, &t.calibration)
	for err == nil && in.Len() > 0 {
		var p program
		var seconds float64
		_, err = fmt.Fscanln(in, &p.suite, &p.pkg, &seconds)
		t.seconds[p] = seconds
	}
	if err != nil {
		return t, fmt.Errorf("%s is not as make record-times wrote it: %w", path, err)
	}
	return t, nil
}

// compare prints the times beside those of the table, the longest first.
func (t times) compare(w io.Writer, table times) {
	scale := t.calibration / table.calibration
	fmt.Fprintf(w, "\n=== Processor seconds, beside those in %s, which are multiplied by %.2f for this machine\n", timesFile, scale)
	type pair struct{ now, expected float64 }
	row := func(suite, pkg string, p pair) {
		mark := ""
		if p.now >= growth*p.expected && p.now-p.expected >= noise {
			mark = "  grown by a quarter or more"
		}
		fmt.Fprintf(w, "%-16s %-32s %5.0f %5.0f%s\n", suite, pkg, p.now, p.expected, mark)
	}

	var small, all pair
	for _, p := range slices.SortedFunc(maps.Keys(t.seconds), func(a, b program) int { return cmp.Compare(t.seconds[b], t.seconds[a]) }) {
		now := t.seconds[p]
		expected := scale * table.seconds[p]
		all = pair{all.now + now, all.expected + expected}
		if now < noise {
			small = pair{small.now + now, small.expected + expected}
		} else {
			row(p.suite, p.pkg, pair{now, expected})
		}
	}

	row("", "other packages", small)
	row("", "all", all)
}
