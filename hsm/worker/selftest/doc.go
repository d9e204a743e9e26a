// Package selftest has the HSM worker's operations that find out what a module and its tokens can do. [Probe] only asks the module.
// [Run] exchanges test keys with a peer in software, through the functions of package transfer that exchange real ones, and
// [Recheck] is its short, daily form. Package worker explains the terms, and package tokens the locks.
package selftest
