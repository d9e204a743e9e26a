//go:build race

package rawsock

import "syscall"

// Only these functions tell the race detector that a message orders its sender and its receiver.

func read(fd uintptr, p []byte) (int, error)  { return syscall.Read(int(fd), p) }
func write(fd uintptr, p []byte) (int, error) { return syscall.Write(int(fd), p) }
