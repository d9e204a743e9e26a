// Package released uses the exported names of each release with the types that they had there. "make vet" compiles it, so a
// change that would break a program fails there. apidiff alone does not follow aliases to types that moved.
//
// After a release, add a line for its commit and run "go generate ./testdata/released".
package released

//go:generate go run ./generate b7f3075
//go:generate go run ./generate c22d4f5
//go:generate go run ./generate 0fd0f92
//go:generate go run ./generate 6278cd6
