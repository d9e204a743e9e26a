package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"debug/elf"
	"encoding/json"
	"encoding/pem"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

func TestReleaseImagesContents(t *testing.T) {
	for arch, machine := range map[string]string{"amd64": "x86_64", "arm64": "aarch64"} {
		for _, name := range []string{"keyferry-client", "keyferry-demo"} {
			t.Run(name+"_"+arch, func(t *testing.T) {
				i := unpackImage(t, name, arch)
				if i.OS != "linux" || i.Architecture != arch || !regexp.MustCompile(`^[1-9]\d*:[1-9]\d*$`).MatchString(i.Config.User) {
					t.Errorf("the image is %+v", i)
				}

				for _, label := range strings.Fields("title description version created authors source licenses") {
					if i.Config.Labels["org.opencontainers.image."+label] == "" {
						t.Errorf("the label %s is missing", label)
					}
				}

				// Copying reads all that "docker load" and "podman load" do, and finds the image by its name.
				tag := name + ":" + regexp.MustCompile(`[+~]`).ReplaceAllString(i.version, "-")
				for _, format := range []string{"docker-archive:", "oci-archive:"} {
					run(t, t.TempDir(), "skopeo", "--insecure-policy", "copy", format+i.file+":"+tag, "dir:copy")
				}

				emulate := func(program string, args ...string) string {
					return run(t, "/", "unshare", slices.Concat([]string{"--map-root-user", "--root", i.root, "/qemu", program}, args)...)
				}

				// In the root, so that no library of this machine can stand in for one that is missing.
				run(t, "/", "cp", "/usr/bin/qemu-"+machine+"-static", i.root+"/qemu")
				if got := emulate(i.Config.Entrypoint[0], "--version"); !strings.Contains(got, " version v") {
					t.Errorf("the entry point prints %q", got)
				}

				contains(t, read(t, i.root+"/usr/share/doc/keyferry-client/copyright"), "github.com/spf13/cobra")
				contains(t, read(t, i.root+"/usr/share/doc/keyferry-client/LICENSE"), "Apache License")
				if name == "keyferry-demo" {
					checkDebianFiles(t, i, machine)
					run(t, "/", "cmp", unpackArchives(t, "keyferry_*_linux_"+arch+".tar.gz").path("keyferry-hsm-worker"), i.root+"/"+workerProgram)
					contains(t, emulate("/usr/bin/openssl", "version"), "OpenSSL 3")
					return
				}

				for suffix, dir := range map[string]string{"": "", "_musl": "musl"} {
					archive := released(t, "keyferry-client_*_linux_"+arch+suffix+".tar.gz")
					run(t, "/", "sh", "-c", `tar -xzOf "$0" --wildcards '*/keyferry-pkcs11.so' | cmp - "$1"`, archive,
						filepath.Join(i.root, "usr/lib/keyferry", dir, "keyferry-pkcs11.so"))
				}
			})
		}
	}
}

// checkDebianFiles requires the list of packages, the copyright file of each, and each library that a file needs.
func checkDebianFiles(t *testing.T, i ociImage, machine string) {
	contains(t, read(t, i.root+"/etc/os-release"), `VERSION_ID="12"`)
	packages := run(t, "/", "dpkg-query", "--admindir", i.root+"/var/lib/dpkg", "--show", "--showformat", "${Package}\n")
	contains(t, packages, "libc6", "libsofthsm2")
	for name := range strings.FieldsSeq(packages) {
		if read(t, i.root+"/usr/share/doc/"+name+"/copyright") == "" {
			t.Errorf("%s has no copyright file", name)
		}
	}

	needed := 0
	must(t, filepath.WalkDir(i.root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}

		f, err := elf.Open(path)
		if err != nil {
			return nil // another kind of file
		}
		defer f.Close()

		libraries, err := f.ImportedLibraries()
		for _, library := range libraries {
			needed++
			if !slices.ContainsFunc([]string{"/lib/", "/usr/lib/"}, func(dir string) bool {
				_, err := os.Lstat(i.root + dir + machine + "-linux-gnu/" + library)
				return err == nil
			}) {
				t.Errorf("%s needs %s: add its package to packaging/release/images", strings.TrimPrefix(path, i.root), library)
			}
		}

		return err
	}))

	if needed == 0 {
		t.Error("no file needs a library")
	}
}

func TestReleaseImagesRun(t *testing.T) {
	if !asContainerHost(t) {
		return
	}

	image := unpackImage(t, "keyferry-demo", runtime.GOARCH)
	entryPoint := slices.Concat(image.Config.Entrypoint, image.Config.Cmd)
	demo := container{image: image}.start(t, entryPoint...)
	welcome := demo.await(t, "Press Ctrl-C")
	contains(t, welcome, "Three things to try", "The cluster has no alerts", "docker exec -it", "-p 127.0.0.1:8440-8442:8440-8442")
	contains(t, read(t, "docs/guides/demo-in-a-container.md"), "-p 127.0.0.1:8440-8442:8440-8442")
	t.Run("browser", func(t *testing.T) { logInFromOutside(t, image, welcome) })
	t.Run("shell", func(t *testing.T) {
		commands := regexp.MustCompile(`(?m)^    (SOFTHSM2_CONF=|pkcs11-tool|    --|\. /|keyferry |on node|kill ).*\n`).FindAllString(welcome, -1)
		contains(t, outputOf(t, demo.exec(t, "sh", "-e"), strings.Join(commands, "")), "my-key", "Demo Root CA", "voting nodes")
	})
	t.Run("sidecar", func(t *testing.T) { signInAPod(t, demo) })
	demo.stop(t, syscall.SIGTERM)

	// With the same /demo, as from a volume.
	again := container{image: image}.start(t, entryPoint...)
	contains(t, again.await(t, "Press Ctrl-C"), regexp.MustCompile(`password +\w+`).FindString(welcome))
	again.stop(t, syscall.SIGINT)

	early := container{image: image}.start(t, entryPoint...)
	early.await(t, "Starting the nodes")
	early.stop(t, syscall.SIGINT)
}

// logInFromOutside opens each address that the demo has printed, as a browser does through published ports.
func logInFromOutside(t *testing.T, image ociImage, welcome string) {
	addresses := regexp.MustCompile(`https://127\.0\.0\.1:\d+`).FindAllString(welcome, -1)
	login := regexp.MustCompile(`(?s)user +(\w+)\s+password +(\w+).*docker cp \S+:(\S+) \.`).FindStringSubmatch(welcome)
	if len(addresses) != 3 || login == nil {
		t.Fatalf("the demo printed the addresses %q and the login %q", addresses, login)
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(t, image.root+login[3])))
	published := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, strings.Replace(address, "127.0.0.1", containerAddress, 1))
	}}
	defer published.CloseIdleConnections()

	for _, address := range addresses {
		jar, err := cookiejar.New(nil)
		must(t, err)
		open := func(method, path string, form url.Values) string {
			request, err := http.NewRequest(method, address+path, strings.NewReader(form.Encode()))
			must(t, err)
			request.Header = http.Header{"Origin": {address}, "Content-Type": {"application/x-www-form-urlencoded"}}
			response, err := (&http.Client{Transport: published, Jar: jar, Timeout: time.Minute}).Do(request)
			must(t, err)
			defer response.Body.Close()
			page, err := io.ReadAll(response.Body)
			if err != nil || response.StatusCode != http.StatusOK {
				t.Fatalf("%s: %s, %v\n%s", request.URL, response.Status, err, page)
			}
			return string(page)
		}

		contains(t, open("GET", "/", nil), `action="/login"`)
		contains(t, open("POST", "/login", url.Values{"name": {login[1]}, "password": {login[2]}}), `action="/logout"`)
		contains(t, open("GET", "/keys", nil), "Demo Root CA")
	}

	if conn, err := net.Dial("tcp", containerAddress+":8443"); err == nil {
		conn.Close()
		t.Error("the port for connections between nodes is open")
	}
}

// signInAPod runs the commands of the documented manifest in the client's image, and a program beside them in the demo's.
func signInAPod(t *testing.T, demo runningContainer) {
	var commands [][]string
	for _, found := range regexp.MustCompile(`command: (\[.*\])`).FindAllStringSubmatch(read(t, "docs/guides/pkcs11-replicas.md"), -1) {
		var args []string
		must(t, json.Unmarshal([]byte(found[1]), &args))
		commands = append(commands, args)
	}
	if len(commands) != 3 {
		t.Fatalf("the manifest has the commands %q", commands)
	}
	copyModule := commands[0]
	agent := commands[1]
	probe := commands[2]

	const pin, key = "the PIN of the test", "Demo Root CA"
	shared := t.TempDir()
	secret := t.TempDir()
	run(t, "/", "chmod", "777", shared, secret)
	must(t, os.WriteFile(secret+"/pin", []byte(pin), 0o644))
	keyferry := func(args ...string) string {
		return outputOf(t, demo.exec(t, append([]string{"sh", "-c", `. /demo/env && keyferry "$@"`, "sh"}, args...)...), "")
	}
	code := regexp.MustCompile(`kfc_\w+`).FindString(keyferry("clients", "create", "issuer", "--slot", "demo-ca", "--replicas", "--key", key, "--purpose", "ca"))
	image := unpackImage(t, "keyferry-client", runtime.GOARCH)
	pod := container{image: image, readOnly: true, volumes: []string{shared + ":/keyferry", secret + ":/secret"}}
	outputOf(t, pod.command(t, image.Config.Entrypoint[0], "credential", "create", "/secret/credential.json", "--pin-file", "/secret/pin"), code)
	run(t, secret, "sh", "-ec", "chown 0:10000 . credential.json; chmod 755 .; chmod 440 credential.json") // as with fsGroup

	pod.user = "1000680000:10000" // one that the image does not know
	outputOf(t, pod.command(t, append(copyModule, "--musl")...), "")
	run(t, "/", "cmp", shared+"/keyferry-pkcs11.so", image.root+"/usr/lib/keyferry/musl/keyferry-pkcs11.so")
	outputOf(t, pod.command(t, copyModule...), "")
	if pod.command(t, probe...).Run() == nil {
		t.Error("the probe succeeds without an agent")
	}
	sidecar := pod.start(t, agent...)
	await.Until(t, 30*time.Second, "the startup probe succeeds", func() bool { return sidecar.exec(t, probe...).Run() == nil })
	outputOf(t, sidecar.exec(t, "keyferry-client", "status", "--socket", "/keyferry/agent.sock"), "")

	digest := sha512.Sum384([]byte("a certificate"))
	program := container{image: demo.image, user: "20000:20000", readOnly: true, volumes: []string{shared + ":/keyferry"}}
	program.image.Config.Env = append(slices.Clone(demo.image.Config.Env), "KEYFERRY_CLIENT_SOCKET=/keyferry/agent.sock", "PIN="+pin)
	signature := outputOf(t, program.command(t, "pkcs11-tool", "--module", "/keyferry/keyferry-pkcs11.so", "--pin", "env:PIN",
		"--sign", "--id", "ca01", "--mechanism", "ECDSA", "--signature-format", "openssl"), string(digest[:]))
	keyferry("keys", "certificate", "demo-ca", key, "--save", "pem", "--file", "/demo/root.pem")
	block, _ := pem.Decode([]byte(read(t, demo.image.root+"/demo/root.pem")))
	if block == nil {
		t.Fatal("the certificate is not PEM")
	}

	certificate, err := x509.ParseCertificate(block.Bytes)
	must(t, err)
	if !ecdsa.VerifyASN1(certificate.PublicKey.(*ecdsa.PublicKey), digest[:], []byte(signature)) {
		t.Errorf("%x is not a signature of the key %q", signature, key)
	}
	sidecar.stop(t, syscall.SIGTERM)
}
