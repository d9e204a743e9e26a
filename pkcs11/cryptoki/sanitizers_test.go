package cryptoki

import (
	"bufio"
	"context"
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// With these flags, the module's limits are a tenth of the real ones.
var sanitized = []string{"-O1", "-g", "-fsanitize=address,undefined", "-fno-sanitize-recover=all", "-U_FORTIFY_SOURCE", "-DSECOND=100"}

func compileProgram(t *testing.T, source string, flags ...[]string) string {
	program := filepath.Join(t.TempDir(), source)
	compile(t, slices.Concat([]string{"gcc", "-std=gnu2x", "-Wall", "-Wextra", "-Werror", "-D_GNU_SOURCE", "-I/usr/include/p11-kit-1", "-pthread",
		"-o", program, sources + "/test/" + source + ".c"}, slices.Concat(flags...))...)
	return program
}

// TestProcess runs pkcs11/test/process.c: forks, threads, signals, closed descriptors, unloading, and an agent that stops or freezes.
func TestProcess(t *testing.T) {
	t.Parallel()
	t.Run("sanitizers", func(t *testing.T) { testProcess(t, sanitized, "RTLD_LOCAL") })
	// As HAProxy and BIND load it through pkcs11-provider.
	t.Run("jemalloc", func(t *testing.T) {
		testProcess(t, []string{"-DSECOND=100"}, "RTLD_DEEPBIND", "LD_PRELOAD=libjemalloc.so.2")
	})
}

func testProcess(t *testing.T, flags []string, binding string, env ...string) {
	t.Parallel() // it mostly waits
	library := filepath.Join(t.TempDir(), "module.so")
	compile(t, append([]string{sources + "/build", library}, flags...)...)
	a := newAgent(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()

	cmd := exec.CommandContext(ctx, compileProgram(t, "process", flags, []string{"-DBINDING=" + binding}), library)
	cmd.Env = slices.Concat(os.Environ(), env, []string{"KEYFERRY_CLIENT_SOCKET=" + a.socket})
	var messages strings.Builder
	cmd.Stderr = &messages
	done, _ := cmd.StdinPipe()
	commands, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	var called context.Context
	var thaw func()
	var last string
	for lines := bufio.NewScanner(commands); lines.Scan(); done.Write([]byte{0}) {
		switch last = lines.Text(); last {
		case "start":
			a.start()
		case "stop":
			a.stop()
		case "refuse", "admit":
			a.refuse.Store(last == "refuse")
		case "freeze":
			frozen, release := context.WithCancel(ctx)
			waiting, arrive := context.WithCancel(ctx)
			called = waiting
			thaw = release
			a.slot.setFault(func(context.Context, string) error { arrive(); <-frozen.Done(); return nil })
		case "await a call":
			<-called.Done()
		case "thaw":
			thaw()
		}
	}

	if err := cmd.Wait(); err != nil || messages.Len() > 0 || last != "thaw" {
		t.Fatalf("after %q: %v\n%s\n%s", last, err, &messages, a.log.String())
	}
}

// TestModuleImports limits what the module takes from the process. Read "In any process" in pkcs11/DESIGN.md before you add a function.
func TestModuleImports(t *testing.T) {
	t.Parallel()
	allowed := strings.Fields(`malloc realloc free explicit_bzero memcmp memcpy memmove memset snprintf strcpy strlen
		clock_gettime close connect fstat nanosleep recv secure_getenv send setsockopt socket stat
		pthread_mutex_lock pthread_mutex_unlock register_atfork errno_location getauxval stack_chk_fail stack_chk_guard
		program_invocation_short_name progname`)
	library := filepath.Join(t.TempDir(), "module.so")
	compile(t, sources+"/build", library)
	f, err := elf.Open(library)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	symbols, err := f.ImportedSymbols()
	if len(symbols) == 0 {
		t.Fatalf("the module imports nothing: %v", err)
	}

	for _, s := range symbols {
		if plain := strings.TrimSuffix(strings.TrimPrefix(s.Name, "__"), "_chk"); !slices.Contains(allowed, plain) {
			t.Errorf("the module imports %s from %s", s.Name, s.Library)
		}
	}
}

// TestThreads runs pkcs11/test/threads.c.
func TestThreads(t *testing.T) {
	t.Parallel()
	module, _ := filepath.Glob(sources + "/*.c")
	program := compileProgram(t, "threads", []string{"-O1", "-g", "-fsanitize=thread"}, module)
	agents := []*testAgent{newAgent(t), newAgent(t)}
	agents[1].socket = agents[0].socket + ".1"
	for _, a := range agents {
		a.start()
	}

	// ThreadSanitizer of gcc 12 cannot start with the address randomization of some kernels. Containers may forbid turning it off.
	cmd := exec.CommandContext(t.Context(), program)
	if exec.Command("setarch", "-R", "true").Run() == nil {
		cmd = exec.CommandContext(t.Context(), "setarch", "-R", program)
	}

	cmd.Env = append(os.Environ(), "KEYFERRY_CLIENT_SOCKET="+agents[0].socket)
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		t.Fatalf("%v\n%s", err, out)
	}

	for slot, a := range agents {
		if n := a.slot.count("sign"); n < 8*16*2 {
			t.Errorf("slot %d has made %d signatures", slot, n)
		}
	}
}

// TestDamagedReplies runs pkcs11/test/fuzz.c. KEYFERRY_FUZZ is a duration for it, with a new seed.
func TestDamagedReplies(t *testing.T) {
	t.Parallel()
	module, _ := filepath.Glob(sources + "/*.c")
	program := compileProgram(t, "fuzz", sanitized, append(module, "-Wl,--wrap=connect,--wrap=send,--wrap=recv,--wrap=nanosleep"))

	seed := "1"
	seconds := "0"
	if text := os.Getenv("KEYFERRY_FUZZ"); text != "" {
		d, err := time.ParseDuration(text)
		if err != nil {
			t.Fatal(err)
		}
		seed = strconv.FormatInt(time.Now().UnixNano(), 10)
		seconds = strconv.Itoa(int(d.Seconds()))
	}

	if s := os.Getenv("KEYFERRY_SEED"); s != "" {
		seed = s
	}

	t.Logf("seed %s", seed)
	if out, err := exec.Command(program, seed, "300", seconds).CombinedOutput(); err != nil || len(out) > 0 {
		t.Fatalf("%v\n%s", err, out)
	}
}
