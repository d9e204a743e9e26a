// This file keeps the output of a command for several nodes in the order of the nodes, although its runs overlap.

package base

import (
	"bytes"
	"fmt"
	"io"
)

// A screen is the output that the runs of a command share.
type screen struct {
	out, err io.Writer
	headings bool
	last     *nodeOutput // that has written
}

// A nodeOutput is the output of one run. It is held back until show is called.
type nodeOutput struct {
	screen *screen
	node   string
	shown  bool
	begun  bool // it has its heading
	held   []heldText
}

type heldText struct {
	to   io.Writer
	text []byte
}

// show writes what was held back, and lets further output through. It does nothing on a nil output.
func (o *nodeOutput) show() {
	if o == nil {
		return
	}

	if !o.begun || len(o.held) > 0 {
		o.writeHeading()
	}
	for _, h := range o.held {
		_, _ = h.to.Write(h.text) // the command has long gone on
	}
	o.held = nil
	o.shown = true
}

func (o *nodeOutput) hold() { o.shown = false }

// writeHeading names the node, unless its output has not been interrupted.
func (o *nodeOutput) writeHeading() {
	s := o.screen
	if s.headings && s.last != o {
		if s.last != nil {
			fmt.Fprintln(s.out)
		}
		fmt.Fprintf(s.out, "On %s:\n", o.node)
	}
	s.last = o
	o.begun = true
}

// writer returns the run's writer for one of the screen's streams.
func (o *nodeOutput) writer(to io.Writer) io.Writer { return nodeWriter{o, to} }

type nodeWriter struct {
	output *nodeOutput
	to     io.Writer
}

func (w nodeWriter) Write(b []byte) (int, error) {
	if !w.output.shown {
		w.output.held = append(w.output.held, heldText{w.to, bytes.Clone(b)})
		return len(b), nil
	}
	w.output.writeHeading()
	return w.to.Write(b)
}
