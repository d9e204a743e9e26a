// Package guiderun follows the pages of the manual on real daemons and tokens, and checks or writes the output that they show.
// It knows only the built programs. See DESIGN.md.
package guiderun
