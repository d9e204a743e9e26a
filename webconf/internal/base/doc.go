// Package base has what the pages of all features share: routes with their guard, the Call that a handler gets, forms, rendering, the
// layout, errors, reviews, and both ends of a forwarded request. It imports no feature.
package base
