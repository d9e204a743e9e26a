package webconf

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// answerUpload is a node to which files are brought. What it says depends on their names.
func answerUpload(w http.ResponseWriter, r *http.Request) {
	parts, err := r.MultipartReader()
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	part, err := parts.NextPart()
	if err != nil || part.FormName() != "package" || r.Header.Get("Accept") != "application/json" {
		http.Error(w, "no file", http.StatusBadRequest)
		return
	}
	name := part.FileName()
	io.Copy(io.Discard, part)
	w.Header().Set("Content-Type", "application/json")
	switch strings.TrimSuffix(name, ".keyferry") {
	case "good":
		fmt.Fprint(w, `{"path":"/7","text":"2 keys of slot CA from node1 for node2"}`)
	case "letter":
		w.WriteHeader(http.StatusUnprocessableEntity)
		fmt.Fprint(w, `{"error":"The package is refused: the file is a <b>certificate</b>."}`)
	case "cut":
		panic(http.ErrAbortHandler)
	case "slow":
		<-r.Context().Done()
	case "over":
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, "<!doctype html><title>Log in</title>")
	}
}

// uploadsByScript sends files of every kind at once, on a page in which the script runs.
func uploadsByScript(t *testing.T, c *chromium, page string) {
	t.Helper()
	dir := t.TempDir()
	var files []string
	for _, name := range []string{"good", "letter", "empty", "cut", "over", "slow"} {
		content := "some bytes"
		if name == "empty" {
			content = ""
		}
		files = append(files, filepath.Join(dir, name+".keyferry"))
		if err := os.WriteFile(files[len(files)-1], []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const button = `form[data-upload] .row button:not([formaction])`
	c.theme("light")
	c.do(chromedp.EmulateViewport(1280, 900))
	c.load(page)
	c.do(chromedp.SetUploadFiles(chromedp.ID("upload-package"), files), chromedp.Click(chromedp.CSS(button)), chromedp.WaitVisible(chromedp.CSS(".uploads li:nth-child(6) progress")))
	if text := evaluate[string](c, `document.querySelector("form[data-upload] [role=status]").textContent`); text != "Uploading slow.keyferry, 6 of 6." {
		t.Errorf("what is read aloud: %q", text)
	}
	c.screenshot("uploads-under-way")
	c.accessible("uploads under way")
	c.do(chromedp.Click(chromedp.CSS(".uploads li:nth-child(6) button")), chromedp.WaitVisible(chromedp.CSS(".uploads li:nth-child(6).bad")))
	got := evaluate[[]string](c, `[...document.querySelectorAll(".uploads li")].map(li => li.className + " " + li.innerText.replace(/\s+/g, " "))`)
	want := []string{"ok good.keyferry 2 keys of slot CA from node1 for node2 Preview : good.keyferry", "bad letter.keyferry Error: The package is refused: the file is a <b>certificate</b>.", "bad empty.keyferry Error: The file is empty.",
		"bad cut.keyferry Error: The connection was interrupted. Nothing was saved. Upload the file again.", "bad over.keyferry Error: The node answered with status 200. Reload this page.", "bad slow.keyferry Error: Stopped. Nothing was saved."}
	for i := range want {
		if i >= len(got) || strings.TrimSpace(got[i]) != want[i] {
			t.Errorf("%d:\n got %q\nwant %q", i, got, want[i])
			break
		}
	}
	if text := evaluate[string](c, `document.querySelector("form[data-upload] [role=status]").textContent`); text != "1 of 6 files have been uploaded." {
		t.Errorf("what is read aloud at the end: %q", text)
	}
	c.screenshot("uploads")
	c.accessible("uploads")
	c.mu.Lock()
	c.messages = nil // of the connection that was cut
	c.mu.Unlock()
	// One file that is taken leads to its page.
	c.do(chromedp.SetUploadFiles(chromedp.ID("upload-package"), files[:1]), chromedp.Click(chromedp.CSS(button)))
	eventually(t, "the page of the package", func() bool {
		path, err := chromedp.Run(c.ctx, chromedp.Evaluate[string]("location.pathname")) // fails while the browser goes there
		return err == nil && path == "/7"
	})
	c.quiet("after an upload")
}
