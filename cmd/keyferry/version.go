package main

import "runtime/debug"

// built is set by the Makefile, from packaging/version.
var built string

// version returns the module version, in the same form whether make or "go install" built the program.
func version() string {
	if built != "" {
		return built
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "devel"
}
