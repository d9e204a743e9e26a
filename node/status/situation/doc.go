// Package situation gathers what a node knows at one moment, and derives problems and their remedies from it.
//
// A Situation is plain data: pages, metrics, notifications and the API are derived from it, and tests can build any.
// Each problems_*.go file declares the kinds of problem of one topic, with their detectors.
package situation
