package timeline

import (
	"math"
	"strconv"
	"time"
)

// The axis has equal sections for periods that grow about fourfold, so that next week and the next 20 years are readable together. Before them
// is a place for what has expired, and after them one for what expires later.

const day = 24 * time.Hour

// A Period is a section of the axis.
type Period struct {
	Label string // of its end
	Minor bool   // a narrow screen omits the label
	end   time.Duration
}

var periods = [...]Period{
	{"1 week", true, 7 * day}, {"1 month", false, 30 * day}, {"3 months", true, 91 * day},
	{"1 year", false, 366 * day}, {"5 years", true, 1827 * day}, {"20 years", false, 7305 * day},
}

// Positions, in percent of the width.
const (
	expiredX    = 2.5
	nowX        = 7.0
	periodWidth = 14.5
	laterX      = 98.0
)

// What expires at about the same time shares a bin, so the picture has a fixed number of dots.
const (
	binsPerPeriod = 4
	expiredBin    = 0
	laterBin      = 1 + len(periods)*binsPerPeriod
)

// place returns the bin and the position for the time that is left.
func place(left time.Duration) (bin int, x float64) {
	if left <= 0 {
		return expiredBin, expiredX
	}

	var start time.Duration
	for i, p := range periods {
		if left > p.end {
			start = p.end
			continue
		}

		share := float64(left) / float64(p.end)
		if start > 0 {
			share = math.Log(float64(left)/float64(start)) / math.Log(float64(p.end)/float64(start))
		}
		return 1 + i*binsPerPeriod + min(int(share*binsPerPeriod), binsPerPeriod-1), nowX + (float64(i)+share)*periodWidth
	}
	return laterBin, laterX
}

// column returns the column of the table that counts a bin: the expired, one for each period, and the later ones.
func column(bin int) int { return (bin + binsPerPeriod - 1) / binsPerPeriod }

func percent(x float64) string { return strconv.FormatFloat(x, 'f', 1, 64) + "%" }

// A Tick is a line across the axis.
type Tick struct {
	Period
	X string
}

// Now returns the position of the present.
func (*Timeline) Now() string { return percent(nowX) }

// Ticks returns the ends of the periods.
func (*Timeline) Ticks() (ticks []Tick) {
	for i, p := range periods {
		ticks = append(ticks, Tick{p, percent(nowX + float64(i+1)*periodWidth)})
	}
	return ticks
}
