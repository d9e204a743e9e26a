package main

import "runtime/debug"

// buildVersion is set by the Makefile, from packaging/version.
var buildVersion string

// version returns the module version, in the same form whether make or "go install" built the program.
func version() string {
	if buildVersion != "" {
		return buildVersion
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "devel"
}
