// Package progress lets long work report how far it is, through its context, without knowing who shows that.
package progress

import "context"

// A Report is the current state of some work.
type Report struct {
	Stage       string // what it is doing, such as "Creating the token"
	Done, Total int    // the steps of this stage; Total is 0 if they are not counted
}

type receiverKey struct{}

// With returns a context whose reports go to receive. That must not block, and may be called from any goroutine.
func With(ctx context.Context, receive func(Report)) context.Context {
	return context.WithValue(ctx, receiverKey{}, receive)
}

// Wanted reports whether anybody receives the reports of a context.
func Wanted(ctx context.Context) bool { return ctx.Value(receiverKey{}) != nil }

// Send passes a report to the receiver of a context, if it has one.
func Send(ctx context.Context, r Report) {
	receive, _ := ctx.Value(receiverKey{}).(func(Report))
	if receive != nil {
		receive(r)
	}
}

// Stage reports that a stage begins.
func Stage(ctx context.Context, stage string) { Send(ctx, Report{Stage: stage}) }
