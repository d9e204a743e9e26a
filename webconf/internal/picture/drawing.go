package picture

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/node/status/words"
)

// A Drawing is a list of shapes, from the back to the front. Its unit is a pixel at full size. Classes are those of the style sheet.
type Drawing struct {
	Class         string
	Width, Height int
	Frames        []Frame
	Lines         []Line
	Boxes         []Box // in the order in which a screen reader reads them
	Captions      []Text
}

// A Rect is a place in a drawing.
type Rect struct{ X, Y, W, H int }

func (r Rect) right() int   { return r.X + r.W }
func (r Rect) bottom() int  { return r.Y + r.H }
func (r Rect) centerX() int { return r.X + r.W/2 }
func (r Rect) centerY() int { return r.Y + r.H/2 }

// A Frame is the outline of a node or an HSM, around its boxes.
type Frame struct {
	Rect
	Class string
}

// A Line joins two boxes.
type Line struct {
	Path  string // in the syntax of SVG
	Class string
}

// A Box is the link to one thing.
type Box struct {
	Rect
	Class string
	Path  string
	Title string // all that the box and its lines say, with nothing shortened
	Icons []Icon
	Texts []Text
}

// An Icon is a symbol of the sprite, by its upper left corner.
type Icon struct {
	X, Y        int
	Name, Class string
}

// A Text is one line of text, by the start of its baseline, or by the end for a detail.
type Text struct {
	X, Y         int
	Value, Class string
}

const (
	iconSize   = 16 // as in the template
	iconSpace  = iconSize + 6
	padding    = 10 // between the edge of a box and what is in it
	inset      = 6  // between a frame and what is in it
	gap        = 12 // between neighbors
	cardHeight = 50 // of a box with a name and a state
	pillHeight = 30 // of a box with one line
	baseline   = 4  // below the middle of a line of text
	captionRow = 26

	minDetail = 56 // a detail that would be cut to less is left to the title
)

func newBox(r Rect, class string, t Thing, title string) Box {
	return Box{Rect: r, Class: strings.TrimSpace(class + " " + t.Mark.Tone), Path: t.Path, Title: title}
}

// card returns a box with a name, and a state below that.
func card(r Rect, class, icon string, t Thing, title string) Box {
	b := newBox(r, class, t, title)
	if t.Mark.Word == "" {
		b.addName(r.centerY(), icon, t)
		return b
	}

	b.addName(r.centerY()-9, icon, t)
	b.addState(r.X+padding, r.centerY()+10, t.Mark)
	return b
}

// addName adds a line with an icon, a name and, if there is room, a detail.
func (b *Box) addName(y int, icon string, t Thing) {
	x := b.X + padding
	b.Icons = append(b.Icons, Icon{x, y - iconSize/2, icon, "kind"})

	room := b.W - 2*padding - iconSpace
	name := shortenMiddle(t.Name, nameSize, room)
	b.Texts = append(b.Texts, Text{x + iconSpace, y + baseline, name, "name"})

	room -= textWidth(name, nameSize) + inset
	if t.Detail != "" && (room >= minDetail || room >= textWidth(t.Detail, smallSize)) {
		b.Texts = append(b.Texts, Text{b.right() - padding, y + baseline, shortenEnd(t.Detail, smallSize, room), "detail"})
	}
}

// addState adds the sign and the word of a state, from x to the end of the box.
func (b *Box) addState(x, y int, m words.Mark) {
	b.Icons = append(b.Icons, Icon{x, y - iconSize/2, m.Icon, "sign"})
	b.Texts = append(b.Texts, Text{x + iconSpace, y + baseline, shortenEnd(m.Word, smallSize, b.right()-x-iconSpace), "state"})
}

// describe returns the title of a box, such as "Node node1 (leader): Online".
func describe(subject string, t Thing) string {
	if t.Detail != "" {
		subject += " (" + t.Detail + ")"
	}
	if t.Mark.Word != "" {
		subject += ": " + t.Mark.Word
	}
	return printable(subject)
}

func nodeBox(r Rect, n Node) Box {
	subject := "Node " + n.Name
	if n.Here {
		subject = "This node, " + n.Name
	}
	return card(r, "node", "cluster", n.Thing, describe(subject, n.Thing))
}

func nodeFrame(r Rect, n Node) Frame {
	if n.Here {
		return Frame{r, "node here " + n.Mark.Tone}
	}
	return Frame{r, "node " + n.Mark.Tone}
}

func hsmBox(r Rect, n Node, hsm Thing) Box {
	return card(r, "hsm", "hsm", hsm, describe(fmt.Sprintf("HSM %s on %s", hsm.Name, n.Name), hsm))
}

func tokenBox(r Rect, n Node, t Token) Box {
	return newBox(r, "token", t.Thing, describe(fmt.Sprintf("Slot %s on %s", t.Name, n.Name), t.Thing))
}

func programTitle(p Program, slots []string) string {
	if len(slots) == 0 {
		return describe(p.Name, p.Thing)
	}
	return describe(p.Name, p.Thing) + printable(". Uses "+words.And(slots))
}

func destinationBox(r Rect, d Destination) Box {
	title := describe(d.Name, d.Thing)
	if len(d.From) > 0 {
		title += printable(". Destination for the backups of " + words.And(d.From))
	}
	return card(r, "destination", "package", d.Thing, title)
}

// lineClass lets a line show that something at its end is wrong.
func lineClass(m words.Mark) string {
	if troubled(m) {
		return "broken " + m.Tone
	}
	return "whole"
}

// enclose sets the size of a drawing to what is in it.
func (d *Drawing) enclose() {
	for _, f := range d.Frames {
		d.Width = max(d.Width, f.right())
		d.Height = max(d.Height, f.bottom())
	}
	for _, b := range d.Boxes {
		d.Width = max(d.Width, b.right())
		d.Height = max(d.Height, b.bottom())
	}
}

func (d *Drawing) addCaption(x, top int, text string) {
	d.Captions = append(d.Captions, Text{x, top + 14, text, "caption"})
}
