package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// An ociImage is an unpacked image of the release.
type ociImage struct {
	file, version, root string

	Architecture, OS string
	Config           struct {
		User, WorkingDir     string
		Env, Entrypoint, Cmd []string
		Labels               map[string]string
	}
}

func unpackImage(t *testing.T, name, arch string) ociImage {
	t.Helper()
	dir := t.TempDir()
	i := ociImage{file: released(t, name+"_*_image_"+arch+".tar"), root: filepath.Join(dir, "bundle/rootfs")}
	i.version = strings.Split(filepath.Base(i.file), "_")[1]
	must(t, json.Unmarshal([]byte(run(t, dir, "skopeo", "inspect", "--config", "oci-archive:"+i.file)), &i))
	run(t, dir, "skopeo", "--insecure-policy", "copy", "oci-archive:"+i.file, "oci:layout:image") // checks the digests
	run(t, dir, "umoci", "unpack", fmt.Sprint("--rootless=", os.Getuid() != 0), "--image", "layout:image", "bundle")
	return i
}

// asContainerHost runs the test again as root in namespaces of its own, which end with it. It reports whether this is that run.
// There, the network namespace "containers" is at containerAddress, behind a veth pair.
func asContainerHost(t *testing.T) bool {
	if os.Getenv("KEYFERRY_UNSHARED") != "" {
		run(t, "/", "sh", "-ec", `mount -t tmpfs run /run
			ip netns add containers
			ip link add host type veth peer name eth0 netns containers
			ip address add 192.0.2.1/24 dev host
			ip link set host up
			ip -n containers address add $0/24 dev eth0
			ip -n containers link set eth0 up
			ip -n containers link set lo up`, containerAddress)
		return true
	}

	self, err := os.Executable()
	must(t, err)
	args := []string{"env", "KEYFERRY_UNSHARED=1", "KEYFERRY_RELEASE=" + filepath.Dir(released(t, "keyferry-demo_*_image_amd64.tar")),
		"unshare", "--net", "--pid", "--kill-child", "--mount-proc", self, "-test.v", "-test.timeout=10m", "-test.run=^" + t.Name() + "$"}
	if os.Getuid() != 0 {
		args = append([]string{"sudo"}, args...)
	}

	out := run(t, "tools/packaging", args[0], args[1:]...)
	t.Log(out)
	if !strings.Contains(out, "--- PASS: "+t.Name()+" ") || strings.Contains(out, "--- SKIP") {
		t.Error("it did not run completely")
	}
	return false
}

const containerAddress = "192.0.2.2"

// containerSetup mounts what an engine would in the root $1, with the volumes SOURCE:TARGET in $2, and runs the other arguments.
const containerSetup = `root=$1 volumes=$2
shift 2
mount --bind "$root" "$root"
mkdir -p "$root/proc" "$root/dev"
mount -t proc proc "$root/proc"
mount -t tmpfs -o mode=755 dev "$root/dev"
for device in null zero random urandom; do touch "$root/dev/$device" && mount --bind /dev/$device "$root/dev/$device"; done
mkdir "$root/dev/shm"
mount -t tmpfs -o noexec,size=64m shm "$root/dev/shm"
for volume in $volumes; do mkdir -p "$root${volume#*:}" && mount --bind "${volume%:*}" "$root${volume#*:}"; done
[ -z "$READ_ONLY" ] || mount -o remount,bind,ro "$root"
exec nsenter --net=/run/netns/containers "$@"`

// A container describes how to run a program of an image as PID 1.
type container struct {
	image    ociImage
	user     string // UID:GID, by default that of the image
	readOnly bool
	volumes  []string
}

func (c container) command(t *testing.T, args ...string) *exec.Cmd {
	uid, gid, _ := strings.Cut(cmp.Or(c.user, c.image.Config.User), ":")
	cmd := exec.Command("sh", slices.Concat([]string{"-ec", containerSetup, "sh", c.image.root, strings.Join(c.volumes, " "), "env", "-i"}, c.image.Config.Env,
		[]string{hsmtest.Tool(t, "unshare"), "--root", c.image.root, "--wd", cmp.Or(c.image.Config.WorkingDir, "/"), "--setuid", uid, "--setgid", gid}, args)...)
	if c.readOnly {
		cmd.Env = append(os.Environ(), "READ_ONLY=1")
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS}
	return cmd
}

// outputOf gives a command its input, and returns what it prints on standard output.
func outputOf(t *testing.T, cmd *exec.Cmd, input string) string {
	t.Helper()
	var errs strings.Builder
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s%s", err, out, &errs)
	}
	return string(out)
}

// A runningContainer has its output in a file.
type runningContainer struct {
	container
	cmd   *exec.Cmd
	log   string
	ended chan struct{}
}

func (c container) start(t *testing.T, args ...string) runningContainer {
	t.Helper()
	r := runningContainer{c, c.command(t, args...), filepath.Join(t.TempDir(), "log"), make(chan struct{})}
	log, err := os.Create(r.log)
	must(t, err)
	defer log.Close()

	r.cmd.Stdout = log
	r.cmd.Stderr = log
	must(t, r.cmd.Start())
	go func() {
		r.cmd.Wait()
		close(r.ended)
	}()
	t.Cleanup(func() {
		r.cmd.Process.Kill()
		<-r.ended
		if t.Failed() {
			t.Logf("%s printed:\n%s", args, read(t, r.log))
		}
	})
	return r
}

// await waits for a text in the container's output, and returns all of that.
func (r runningContainer) await(t *testing.T, text string) string {
	t.Helper()
	await.Until(t, 3*time.Minute, "the container prints "+text, func() bool {
		select {
		case <-r.ended:
			t.Fatalf("the container has ended: %v", r.cmd.ProcessState)
		default:
		}
		return strings.Contains(read(t, r.log), text)
	})
	return read(t, r.log)
}

// exec is "docker exec".
func (r runningContainer) exec(t *testing.T, args ...string) *exec.Cmd {
	uid, gid, _ := strings.Cut(cmp.Or(r.user, r.image.Config.User), ":")
	cmd := exec.Command(hsmtest.Tool(t, "nsenter"), append([]string{"--target", fmt.Sprint(r.cmd.Process.Pid), "--mount", "--pid", "--net", "--root", "--wd",
		"--setuid", uid, "--setgid", gid}, args...)...)
	cmd.Env = r.image.Config.Env
	return cmd
}

// stop requires a clean end within the ten seconds that "docker stop" allows.
func (r runningContainer) stop(t *testing.T, signal syscall.Signal) {
	t.Helper()
	must(t, r.cmd.Process.Signal(signal))
	select {
	case <-r.ended:
	case <-time.After(10 * time.Second):
		t.Fatalf("the container still runs after the signal %q", signal)
	}
	if !r.cmd.ProcessState.Success() {
		t.Errorf("after the signal %q: %v", signal, r.cmd.ProcessState)
	}
}
