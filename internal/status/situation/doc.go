// Package situation gathers what a node knows at one moment, and tells from it what does not work and what to do.
//
// A Situation is plain data: pages, banner, metrics and the API are made of it, and tests can make any.
package situation
