package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

var etcdProgram = flag.String("etcd", "", "the `program` etcd, for BenchmarkEtcd")

// An etcdMember is one of three with etcd's default settings. Like the daemons of a fleet, they have TLS between them, and none
// toward the benchmark.
type etcdMember struct {
	url  string
	args []string
	cmd  *exec.Cmd
	grpc *http.Client
}

type etcdCluster []*etcdMember

func startEtcd(b *testing.B) etcdCluster {
	base := hsmtest.Ports(b, 6)
	dir := b.TempDir()
	var peers []string
	for i := range 3 {
		peers = append(peers, fmt.Sprintf("m%d=https://127.0.0.1:%d", i, base+3+i))
	}

	var h2c http.Protocols
	h2c.SetUnencryptedHTTP2(true)
	var c etcdCluster
	for i, named := range peers {
		name, peer, _ := strings.Cut(named, "=")
		url := fmt.Sprintf("http://127.0.0.1:%d", base+i)
		m := &etcdMember{url: url, grpc: &http.Client{Transport: &http.Transport{Protocols: &h2c}}, args: []string{
			"--name", name, "--data-dir", filepath.Join(dir, name), "--listen-client-urls", url, "--advertise-client-urls", url, "--peer-auto-tls",
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", strings.Join(peers, ","), "--log-level", "error"}}
		m.start(b)
		b.Cleanup(m.kill)
		c = append(c, m)
	}

	return c
}

func (m *etcdMember) start(b *testing.B) {
	m.cmd = exec.Command(*etcdProgram, m.args...)
	if err := m.cmd.Start(); err != nil {
		b.Fatal(err)
	}
}

func (m *etcdMember) kill() {
	m.cmd.Process.Kill()
	m.cmd.Wait()
}

// put stores 100 bytes through etcd's gRPC API. The message is so simple that it needs no library. Keys are shorter than 128 bytes.
func (m *etcdMember) put(ctx context.Context, key string) error {
	message := slices.Concat([]byte{1<<3 | 2, byte(len(key))}, []byte(key), []byte{2<<3 | 2, 100}, make([]byte, 100))
	frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, m.url+"/etcdserverpb.KV/Put", bytes.NewReader(frame))
	if err != nil {
		return err
	}

	q.Header.Set("Content-Type", "application/grpc")
	resp, err := m.grpc.Do(q)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.Trailer.Get("Grpc-Status") != "0" {
		return fmt.Errorf("etcd: %v %v %v", resp.Header, resp.Trailer, err)
	}
	return nil
}

// accepted writes until that is accepted. etcd holds a write for a lost leader until it times out, so each attempt is short.
func (m *etcdMember) accepted(b *testing.B) {
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		ctx, cancel := context.WithTimeout(b.Context(), 50*time.Millisecond)
		err := m.put(ctx, "bench")
		cancel()
		if err == nil {
			return
		} else if time.Since(began) > time.Minute {
			b.Fatal(err)
		}
	}
}

// settled waits until each member accepts writes, and returns the leader and the others.
func (c etcdCluster) settled(b *testing.B) (*etcdMember, []*etcdMember) {
	for _, m := range c {
		m.accepted(b)
	}

	for i, m := range c {
		var status struct {
			Header struct {
				Member string `json:"member_id"`
			}
			Leader string
		}
		resp, err := http.Post(m.url+"/v3/maintenance/status", "application/json", strings.NewReader("{}"))
		if err != nil {
			b.Fatal(err)
		}

		err = json.NewDecoder(resp.Body).Decode(&status)
		resp.Body.Close()
		if err == nil && status.Leader == status.Header.Member {
			return m, slices.Delete(slices.Clone(c), i, i+1)
		}
	}

	b.Fatal("etcd has no leader")
	return nil, nil
}

func etcdVersion(b *testing.B) string {
	out, err := exec.Command(*etcdProgram, "--version").Output()
	if err != nil {
		b.Fatal(err)
	}
	return "etcd " + strings.Fields(string(out))[2]
}

// BenchmarkEtcd compares commits and the loss of the leader with etcd.
func BenchmarkEtcd(b *testing.B) {
	if *etcdProgram == "" {
		b.Skip("needs -etcd; run make bench-etcd")
	}

	f := newFleet(b)
	etcd := startEtcd(b)
	peer := etcdVersion(b)
	f.startAll(b)
	t := newTable("Beside etcd", "`make bench-etcd`: three daemons, and three members of "+peer+" with its default settings, on one machine with real flushes. "+
		"Both have TLS between their nodes, and none toward the clients, which write to the leader. They take five turns; in parentheses are the slowest and the "+
		"fastest. Keyferry changes an application through its API, which is authorized and recorded in the audit log. etcd stores 100 bytes through gRPC.")

	ours, _ := f.settled(b)
	theirs, _ := etcd.settled(b)
	for _, clients := range []int{1, 8, 64} {
		var own, other turns
		for range 5 {
			own = append(own, perSecond(b, clients, func(i int) error { return ours.put(b.Context(), fmt.Sprint("bench-", i)) }))
			other = append(other, perSecond(b, clients, func(i int) error { return theirs.put(b.Context(), fmt.Sprint("bench-", i)) }))
		}
		t.add(fmt.Sprintf("commits, clients: %d", clients), own.rates(), peer+": "+other.rates(), own.over(other))
	}

	const trials = 7
	var lost []time.Duration
	for i := range trials {
		leader, others := etcd.settled(b)
		time.Sleep(time.Second)
		began := time.Now()
		leader.kill()
		others[i%2].accepted(b)
		lost = append(lost, time.Since(began))
		leader.start(b)
	}

	own := medianOf(f.leaderLost(b, syscall.SIGKILL, trials))
	other := medianOf(lost)
	t.add(fmt.Sprintf("kill -9 of the leader to the next accepted write, median of %d", trials), ms(own), peer+": "+ms(other),
		fmt.Sprintf("%.2f", own.Seconds()/other.Seconds()))
	t.save(b)
}

// perSecond returns how many calls of f some clients make in a second.
func perSecond(b *testing.B, clients int, f func(client int) error) float64 {
	var l load
	l.run(b, clients, time.Second, f)
	return l.rate()
}
