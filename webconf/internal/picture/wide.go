package picture

import (
	"cmp"
	"fmt"
	"slices"
)

const (
	programWidth     = 204
	programGap       = 52 // for the lines to the slots
	minSlotWidth     = 120
	maxSlotWidth     = 200
	slotGap          = 20
	maxNodeWidth     = 216
	nodesWidth       = 848 // of the most nodes, with their gaps
	destinationWidth = 204
	destinationGap   = 40 // for the lines from the nodes
)

// wide is the drawing with a column for each node, and a row for each slot.
type wide struct {
	Drawing
	c     Cluster
	rows  map[string]Rect // the box of each slot
	nodes map[string]Rect // the frame of each node
}

func drawWide(c Cluster) Drawing {
	w := wide{c: c, rows: map[string]Rect{}, nodes: map[string]Rect{}}
	slotWidth := minSlotWidth
	for _, slot := range c.Slots {
		slotWidth = min(maxSlotWidth, max(slotWidth, textWidth(slot.Name, nameSize)+iconSpace+2*padding))
	}

	slotsX := 0
	if len(c.Programs) > 0 {
		slotsX = programWidth + programGap
	}
	nodesX := slotsX
	if len(c.Slots) > 0 {
		nodesX += slotWidth + slotGap
	}

	bottom := w.placeRows(slotsX, slotWidth)
	width := min(maxNodeWidth, (nodesWidth+gap)/max(1, len(c.Nodes))-gap)
	w.addCaption(nodesX, 0, "Nodes and HSMs")
	for i, n := range c.Nodes {
		w.addNode(Rect{nodesX + i*(width+gap), captionRow, width, bottom - captionRow}, n)
	}

	w.addSlots(slotsX)
	w.addPrograms()
	w.addDestinations(slotsX, Rect{nodesX, 0, len(c.Nodes)*(width+gap) - gap, bottom})
	w.enclose()
	w.Class = "wide " + sizeClass(w.Width)
	return w.Drawing
}

// sizeClass tells the style sheet how much room a drawing needs.
func sizeClass(width int) string {
	switch {
	case width <= 700:
		return "size-s"
	case width <= 920:
		return "size-m"
	case width <= 1130:
		return "size-l"
	}
	return "size-xl"
}

// placeRows gives each slot its row, with room above it if an HSM begins there on some node. It returns the lower edge of the nodes.
func (w *wide) placeRows(x, width int) int {
	begins := map[string]bool{}
	for _, n := range w.c.Nodes {
		for _, r := range w.c.runs(n) {
			begins[r[0].Name] = true
		}
	}

	y := captionRow + cardHeight
	for _, slot := range w.c.Slots {
		if begins[slot.Name] {
			y += inset + cardHeight
		}
		w.rows[slot.Name] = Rect{x, y, width, pillHeight}
		y += pillHeight + inset
	}

	if len(w.c.Slots) > 0 {
		y += inset
	}
	return y
}

func (w *wide) addNode(frame Rect, n Node) {
	w.nodes[n.Name] = frame
	w.Frames = append(w.Frames, nodeFrame(frame, n))
	w.Boxes = append(w.Boxes, nodeBox(Rect{frame.X, frame.Y, frame.W, cardHeight}, n))

	for _, r := range w.c.runs(n) {
		top := w.rows[r[0].Name].Y - cardHeight
		hsm := Rect{frame.X + inset, top, frame.W - 2*inset, w.rows[r[len(r)-1].Name].bottom() + inset - top}
		w.Frames = append(w.Frames, Frame{hsm, "hsm " + r[0].HSM.Mark.Tone})
		w.Boxes = append(w.Boxes, hsmBox(Rect{hsm.X, hsm.Y, hsm.W, cardHeight}, n, r[0].HSM))

		for _, t := range r {
			b := tokenBox(Rect{hsm.X + inset, w.rows[t.Name].Y, hsm.W - 2*inset, pillHeight}, n, t)
			b.addState(b.X+inset, b.centerY(), t.Mark)
			w.Boxes = append(w.Boxes, b)
		}
	}
}

// addSlots adds the name of each row, and a line from there through its tokens.
func (w *wide) addSlots(x int) {
	if len(w.c.Slots) == 0 {
		return
	}

	w.addCaption(x, 0, "Slots")
	for _, slot := range w.c.Slots {
		row := w.rows[slot.Name]
		w.Boxes = append(w.Boxes, card(row, "slot", "slots", slot, describe("Slot "+slot.Name, slot)))

		end := row.right()
		for _, n := range w.c.Nodes {
			if _, has := n.token(slot.Name); has {
				end = w.nodes[n.Name].centerX()
			}
		}
		w.Lines = append(w.Lines, Line{fmt.Sprintf("M%d %dH%d", row.right(), row.centerY(), end), "whole"})
	}
}

// addPrograms puts each program as near to its slots as the others allow.
func (w *wide) addPrograms() {
	if len(w.c.Programs) == 0 {
		return
	}

	programs := slices.SortedStableFunc(slices.Values(w.c.Programs), func(a, b Program) int { return cmp.Compare(w.bestTop(a), w.bestTop(b)) })
	var best []int
	for _, p := range programs {
		best = append(best, w.bestTop(p))
	}

	w.addCaption(0, 0, "Programs")
	for i, top := range spread(best, cardHeight+gap, captionRow) {
		p := programs[i]
		slots := w.c.slotsOf(p)
		b := card(Rect{0, top, programWidth, cardHeight}, "program", "apps", p.Thing, programTitle(p, slots))
		w.Boxes = append(w.Boxes, b)

		for _, name := range slots {
			to := w.rows[name]
			path := fmt.Sprintf("M%d %dC%d %[2]d %[3]d %[4]d %[5]d %[4]d", b.right(), b.centerY(), (b.right()+to.X)/2, to.centerY(), to.X)
			w.Lines = append(w.Lines, Line{path, lineClass(p.Mark)})
		}
	}
}

// bestTop returns where a program would be if it were the only one: level with the middle of its slots.
func (w *wide) bestTop(p Program) int {
	slots := w.c.slotsOf(p)
	if len(slots) == 0 {
		return captionRow
	}

	sum := 0
	for _, name := range slots {
		sum += w.rows[name].centerY()
	}
	return sum/len(slots) - cardHeight/2
}

// spread moves sorted positions apart until they have a distance of pitch, and none is less than least. Neighbors that push each other
// form a group, which is centered on what its members want.
func spread(wanted []int, pitch, least int) (positions []int) {
	type group struct{ sum, count int } // sum: of where each member wants the first one to be
	start := func(g group) int { return max(least, g.sum/g.count) }

	var groups []group
	for _, position := range wanted {
		g := group{position, 1}
		for len(groups) > 0 {
			before := groups[len(groups)-1]
			if start(before)+before.count*pitch <= start(g) {
				break
			}
			g = group{before.sum + g.sum - g.count*before.count*pitch, before.count + g.count}
			groups = groups[:len(groups)-1]
		}
		groups = append(groups, g)
	}

	for _, g := range groups {
		for i := range g.count {
			positions = append(positions, start(g)+i*pitch)
		}
	}
	return positions
}

// addDestinations centers the destinations below the nodes. They begin no further left than least, where the programs end.
func (w *wide) addDestinations(least int, nodes Rect) {
	if len(w.c.Destinations) == 0 {
		return
	}

	x := max(least, nodes.centerX()-(len(w.c.Destinations)*(destinationWidth+gap)-gap)/2)
	y := nodes.bottom() + destinationGap
	w.addCaption(x, y+cardHeight+inset, "Destinations of backups")
	w.Height = y + cardHeight + captionRow

	// All share one level line. A line from each node to each destination would be a tangle.
	level := y - destinationGap/2
	var joints []int
	for i, d := range w.c.Destinations {
		b := destinationBox(Rect{x + i*(destinationWidth+gap), y, destinationWidth, cardHeight}, d)
		w.Boxes = append(w.Boxes, b)
		if len(d.From) > 0 {
			joints = append(joints, b.centerX())
			w.Lines = append(w.Lines, Line{fmt.Sprintf("M%d %dV%d", b.centerX(), level, y), lineClass(d.Mark)})
		}
	}

	for _, n := range w.c.Nodes {
		if slices.ContainsFunc(w.c.Destinations, func(d Destination) bool { return slices.Contains(d.From, n.Name) }) {
			frame := w.nodes[n.Name]
			joints = append(joints, frame.centerX())
			w.Lines = append(w.Lines, Line{fmt.Sprintf("M%d %dV%d", frame.centerX(), frame.bottom(), level), "whole"})
		}
	}

	if len(joints) > 0 {
		w.Lines = append(w.Lines, Line{fmt.Sprintf("M%d %dH%d", slices.Min(joints), level, slices.Max(joints)), "whole"})
	}
}
