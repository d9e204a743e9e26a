// Package explore tests Keyferry as a whole: it runs random histories of actions on real daemons, and checks the product's promises
// after each step. It knows only the programs, and imports none of their rules. See DESIGN.md.
package explore
