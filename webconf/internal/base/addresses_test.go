package base

import "testing"

func TestLocalPath(t *testing.T) {
	for in, want := range map[string]string{
		"/slots?x=1#y":         "/slots?x=1#y",
		"/":                    "/",
		"":                     "/",
		"slots":                "/",
		"//evil.example/x":     "/",
		"https://evil.example": "/",
		`/\evil.example`:       "/",
		"/\\evil":              "/",
		"/a\r\nSet-Cookie: x":  "/",
		"javascript:alert(1)":  "/",
	} {
		if got := LocalPath(in); got != want {
			t.Errorf("localPath(%q) = %q, want %q", in, got, want)
		}
	}
}
