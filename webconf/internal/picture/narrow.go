package picture

import "strings"

const (
	narrowWidth = 330 // fits into a card on a phone
	narrowState = 144 // the room for the state of a token, beside its name
)

// narrow is the drawing with one column. It grows downwards.
type narrow struct{ Drawing }

func drawNarrow(c Cluster) Drawing {
	d := narrow{Drawing{Class: "narrow"}}
	d.section("Nodes, HSMs and slots")
	for _, n := range c.Nodes {
		d.addNode(n, c.runs(n))
	}

	if len(c.Programs) > 0 {
		d.section("Programs")
	}
	for _, p := range c.Programs {
		slots := c.slotsOf(p)
		title := programTitle(p, slots)
		if len(slots) > 0 { // instead of lines
			p.Detail = "uses " + strings.Join(slots, ", ")
		}
		d.Boxes = append(d.Boxes, card(d.next(0, cardHeight), "program", "apps", p.Thing, title))
		d.Height += inset
	}

	if len(c.Destinations) > 0 {
		d.section("Destinations of backups")
	}
	for _, to := range c.Destinations {
		d.Boxes = append(d.Boxes, destinationBox(d.next(0, cardHeight), to))
		d.Height += inset
	}

	d.enclose()
	return d.Drawing
}

func (d *narrow) section(caption string) {
	if d.Height > 0 {
		d.Height += inset
	}
	d.addCaption(0, d.Height, caption)
	d.Height += captionRow
}

// next returns the place below all others, within so many frames.
func (d *narrow) next(depth, height int) Rect {
	r := Rect{depth * inset, d.Height, narrowWidth - 2*depth*inset, height}
	d.Height += height
	return r
}

func (d *narrow) addNode(n Node, runs []run) {
	frame := d.next(0, cardHeight)
	d.Boxes = append(d.Boxes, nodeBox(frame, n))

	var hsms []Frame
	for _, r := range runs {
		d.Height += inset
		hsms = append(hsms, d.addHSM(n, r))
	}
	if len(runs) > 0 {
		d.Height += inset
	}

	frame.H = d.Height - frame.Y
	d.Frames = append(append(d.Frames, nodeFrame(frame, n)), hsms...)
	d.Height += gap
}

// addHSM adds the boxes of an HSM, and returns the frame around them.
func (d *narrow) addHSM(n Node, r run) Frame {
	frame := d.next(1, cardHeight)
	d.Boxes = append(d.Boxes, hsmBox(frame, n, r[0].HSM))

	for _, t := range r {
		b := tokenBox(d.next(2, pillHeight), n, t)
		name := shortenMiddle(t.Name, nameSize, b.W-narrowState-2*padding)
		b.Texts = append(b.Texts, Text{b.X + padding, b.centerY() + baseline, name, "name"})
		b.addState(b.right()-narrowState, b.centerY(), t.Mark)
		d.Boxes = append(d.Boxes, b)
		d.Height += inset
	}

	frame.H = d.Height - frame.Y
	return Frame{frame, "hsm " + r[0].HSM.Mark.Tone}
}
