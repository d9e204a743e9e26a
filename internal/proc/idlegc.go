package proc

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	interval = 2 * time.Second
	idleMost = 2 << 20 // bytes that an idle process allocates in an interval

	smallHeap = 32 << 20 // bytes that are collected in some milliseconds

	idlePercent, busyPercent = 25, 100 // as GOGC
)

// PaceGC makes an idle process collect its garbage sooner, until ctx ends. It does nothing if GOGC is set.
// Go lets the heap grow to twice its live size, but a node is idle for most of its life, and its memory is locked.
func PaceGC(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}

	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	var p pacer
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			p.adjust()
		}
	}
}

type pacer struct {
	allocated uint64 // bytes until the last call of adjust
	percent   int
}

func (p *pacer) adjust() {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	allocated := samples[0].Value.Uint64()
	live := samples[1].Value.Uint64()
	percent := busyPercent
	if allocated-p.allocated < idleMost {
		percent = idlePercent
	}

	if percent != p.percent {
		debug.SetGCPercent(percent)
		if percent == idlePercent && live < smallHeap {
			debug.FreeOSMemory() // Go would take minutes to return what the work has left
		}
	}

	p.allocated = allocated
	p.percent = percent
}
