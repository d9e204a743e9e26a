// Package status is the area for the health of a cluster: which problems exist, the words for them, metrics and notifications.
// Pages, the API and the command line all use it.
package status
