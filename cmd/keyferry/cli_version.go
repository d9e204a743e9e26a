package main

import "runtime/debug"

// built is the version that the Makefile found out with packaging/version.
var built string

// version is the version of the module, in the same form whether make or "go install" built the program.
func version() string {
	if built != "" {
		return built
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "devel"
}
