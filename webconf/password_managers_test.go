package webconf

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/assets"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/tools/browsertest"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// TestPasswordFieldsInTemplates covers the fields that TestEveryPage does not render. The template "field" protects a password field unless
// it is marked as the person's own.
func TestPasswordFieldsInTemplates(t *testing.T) {
	names, err := fs.Glob(assets.Templates(), "*.html")
	succeeds(t, err)
	for _, name := range names {
		source, err := fs.ReadFile(assets.Templates(), name)
		succeeds(t, err)

		for _, tag := range regexp.MustCompile(`<input[^>]*type="password"[^>]*>`).FindAll(source, -1) {
			if !bytes.Contains(tag, []byte(`autocomplete="new-password"`)) {
				t.Errorf("%s: a browser would fill the login password into %s", name, tag)
			}
		}
		if bytes.Contains(source, []byte(`"own" true`)) != slices.Contains([]string{"login.html", "setup.html", "found.html", "approval.html"}, name) {
			t.Errorf("%s: only the pages that log in, create the first account or sign an approval ask for the person's own password", name)
		}
	}
}

// A passwordManager is a browser that has saved the login of a site.
type passwordManager interface {
	open(address string)
	run(script string) string // evaluates an expression whose value is a string
}

// sentinel is a login form at the end of each page. Once the browser has filled it, it has dealt with the forms before it.
const sentinel = `<form method="post" action="/login"><input name="name" autocomplete="username">` +
	`<input id="sentinel" name="password" type="password" autocomplete="current-password"></form>`

// filledFields lists the IDs of the fields that the browser has filled, except those that ask for the login.
const filledFields = `[...document.querySelectorAll("input")]
	.filter(i => i.matches(":autofill") || (i.value != i.defaultValue && ["text", "password"].includes(i.type)))
	.filter(i => i.id == "sentinel" || !["username", "current-password"].includes(i.autocomplete)).map(i => i.id).join(" ")`

// TestPasswordManagers shows each page with a password field to Firefox and Chromium, which have saved the login. Run it with
// make test-password-managers.
func TestPasswordManagers(t *testing.T) {
	if os.Getenv("KEYFERRY_PASSWORD_MANAGERS") == "" {
		t.Skip("run make test-password-managers")
	}

	pages := pagesWithPasswords(t)
	pages["/control"] = `<form method="post"><input id="label"><input id="pin" type="password" autocomplete="off"></form>`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if page, ok := pages[r.URL.Path]; ok {
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			io.WriteString(w, page+sentinel)
		}
	}))
	defer server.Close()

	for name, start := range map[string]func(*testing.T, string) passwordManager{"Firefox": firefoxWithLogin, "Chromium": chromiumWithLogin} {
		t.Run(name, func(t *testing.T) {
			browser := start(t, server.URL)
			for _, path := range slices.Sorted(maps.Keys(pages)) {
				browser.open(server.URL + path)
				eventually(t, "the login is filled in below "+path, func() bool { return strings.Contains(browser.run(filledFields), "sentinel") })

				switch filled := strings.TrimSuffix(browser.run(filledFields), "sentinel"); {
				case path == "/control" && !strings.Contains(filled, "pin"):
					t.Error("the browser does not fill an unprotected field, so this test proves nothing")
				case path != "/control" && filled != "":
					t.Errorf("%s: the browser has filled %s", path, filled)
				}
			}
			t.Logf("%d pages", len(pages))
		})
	}
}

// pagesWithPasswords returns the HTML of the pages that have a password field, by path. Of those with the same fields, it keeps one.
func pagesWithPasswords(t *testing.T) map[string]string {
	files, err := base.NewStatic()
	succeeds(t, err)
	views := base.NewLazyViews(files, templateFunctions())

	pages := map[string]string{}
	seen := map[string]bool{}
	inputID := regexp.MustCompile(`<input id="[^"]*"`)
	for _, p := range everyPage("one", "degraded", "shared") {
		html, err := draw(views, p.Page)
		succeeds(t, err)

		fields := string(bytes.Join(inputID.FindAll(html, -1), nil))
		if bytes.Contains(html, []byte(`type="password"`)) && !seen[fields] {
			seen[fields] = true
			pages[fmt.Sprintf("/%s/%d", p.Name, len(pages))] = string(html)
		}
	}
	return pages
}

type chromiumManager struct{ *chromium }

func (c chromiumManager) open(address string)      { c.do(chromedp.Navigate(address)) }
func (c chromiumManager) run(script string) string { return evaluate[string](c.chromium, script) }

// chromiumWithLogin starts the whole Chromium, because its headless shell has no password manager.
func chromiumWithLogin(t *testing.T, site string) passwordManager {
	options := browsertest.Options(hsmtest.Tool(t, "chromium"), t.TempDir(), chromedp.Flag("enable-automation", false),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	succeeds(t, chromedp.Do(ctx))
	t.Cleanup(func() { chromedp.Cancel(ctx) }) // waits until the browser no longer writes to its profile

	c := chromiumManager{&chromium{t: t, ctx: ctx}}
	c.open("chrome://password-manager/passwords")
	eventually(t, "the login is saved", func() bool {
		return c.run(fmt.Sprintf(`chrome.passwordsPrivate.addPassword({url: %q, username: %q, password: %q, note: "", useAccountStore: false})
			.catch(() => {}).then(() => chrome.passwordsPrivate.getSavedPasswordList()).then(list => String(list.length))`, site, testAccount, testPassword)) == "1"
	})
	return c
}

// A firefox is driven by its protocol Marionette, which needs no further program.
type firefox struct {
	t       *testing.T
	conn    net.Conn
	answers *bufio.Reader
}

// marionetteArguments are the arguments of all commands that the test sends.
type marionetteArguments struct {
	URL    string `json:"url,omitempty"`
	Script string `json:"script,omitempty"`
	Value  string `json:"value,omitempty"`
}

func (f *firefox) open(address string) {
	f.call("WebDriver:Navigate", marionetteArguments{URL: address})
}

func (f *firefox) run(script string) string {
	var result struct{ Value string }
	succeeds(f.t, json.Unmarshal(f.call("WebDriver:ExecuteScript", marionetteArguments{Script: "return " + script}), &result))
	return result.Value
}

// call sends a command, and returns its result.
func (f *firefox) call(command string, arguments marionetteArguments) json.RawMessage {
	message, err := json.Marshal([]any{0, 1, command, arguments})
	succeeds(f.t, err)
	_, err = fmt.Fprintf(f.conn, "%d:%s", len(message), message)
	succeeds(f.t, err)

	var answer [4]json.RawMessage // type, number, error and result
	succeeds(f.t, json.Unmarshal(f.receive(), &answer))
	if string(answer[2]) != "null" {
		f.t.Fatalf("%s: %s", command, answer[2])
	}
	return answer[3]
}

func (f *firefox) receive() []byte {
	var size int
	_, err := fmt.Fscanf(f.answers, "%d:", &size)
	succeeds(f.t, err)

	message := make([]byte, size)
	_, err = io.ReadFull(f.answers, message)
	succeeds(f.t, err)
	return message
}

func firefoxWithLogin(t *testing.T, site string) passwordManager {
	profile := t.TempDir()
	port := hsmtest.Ports(t, 1)
	// Automation switches the password manager off, so its defaults are set again. No name is resolved, which keeps Firefox on this machine.
	settings := fmt.Sprintf(`user_pref("marionette.port", %d); user_pref("signon.autofillForms", true); user_pref("signon.rememberSignons", true);
		user_pref("network.dns.disabled", true); user_pref("network.proxy.type", 0);`, port)
	succeeds(t, os.WriteFile(filepath.Join(profile, "user.js"), []byte(settings), 0o600))

	cmd := exec.Command(hsmtest.Tool(t, "firefox-esr"), "--headless", "--marionette", "--remote-allow-system-access", "--no-remote", "--profile", profile)
	cmd.Env = append(os.Environ(), "HOME="+profile)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	succeeds(t, cmd.Start())
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})

	f := &firefox{t: t}
	eventually(t, "Firefox listens", func() bool {
		var err error
		f.conn, err = net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		return err == nil
	})
	t.Cleanup(func() { f.conn.Close() })
	f.answers = bufio.NewReader(f.conn)
	f.receive() // its greeting
	f.call("WebDriver:NewSession", marionetteArguments{})

	f.call("Marionette:SetContext", marionetteArguments{Value: "chrome"})
	f.run(fmt.Sprintf(`(() => {
		const login = Cc["@mozilla.org/login-manager/loginInfo;1"].createInstance(Ci.nsILoginInfo);
		login.init(%[1]q, %[1]q, null, %q, %q, "name", "password");
		return Services.logins.addLoginAsync(login).then(() => "");
	})()`, site, testAccount, testPassword))
	f.call("Marionette:SetContext", marionetteArguments{Value: "content"})
	return f
}
