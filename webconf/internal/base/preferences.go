package base

import (
	"net/http"
	"regexp"
	"time"

	"github.com/labstack/echo/v4"
)

// Preferences belong to a device rather than an account, so the browser stores them.
const (
	themeCookie = "__Host-keyferry-theme"
	utcCookie   = "__Host-keyferry-utc"
	ZoneCookie  = "__Host-keyferry-zone" // set by console.js, so that pages without scripts show local time too
)

// CookieValue returns the value of a cookie, or "".
func (c *Call) CookieValue(name string) string {
	cookie, err := c.Cookie(name)
	if err != nil {
		return ""
	}
	return cookie.Value
}

// SetPreferenceCookie sets a preference, or deletes it if the value is empty.
func (c *Call) SetPreferenceCookie(name, value string) {
	cookie := &http.Cookie{Name: name, Value: value, Path: "/", MaxAge: 365 * 24 * 3600, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode}
	if value == "" {
		cookie.MaxAge = -1
	}
	c.SetCookie(cookie)
}

func (c *Call) theme() string {
	if theme := c.CookieValue(themeCookie); theme == "light" || theme == "dark" {
		return theme
	}
	return ""
}

var zoneName = regexp.MustCompile(`^[A-Z][A-Za-z0-9_+-]{0,30}(/[A-Za-z0-9_+-]{1,30}){1,2}$`)

// Zone returns the browser's time zone. It is nil if the user prefers UTC, or this machine does not know the zone.
func (c *Call) Zone() *time.Location {
	name := c.CookieValue(ZoneCookie)
	if c.CookieValue(utcCookie) != "" || !zoneName.MatchString(name) {
		return nil
	}
	zone, _ := time.LoadLocation(name) // times always name their zone, so falling back to UTC is safe
	return zone
}

func setPreference(c *Call) error {
	f := c.ReadForm("theme")
	switch theme, times := f.Text("theme"), f.Text("times"); {
	case theme == "light", theme == "dark":
		c.SetPreferenceCookie(themeCookie, theme)
	case theme == "system":
		c.SetPreferenceCookie(themeCookie, "")
	case times == "utc":
		c.SetPreferenceCookie(utcCookie, "yes")
	case times == "local":
		c.SetPreferenceCookie(utcCookie, "")
	default:
		return echo.NewHTTPError(http.StatusBadRequest, "the theme must be light, dark or system")
	}

	return c.SeeOther(LocalPath(f.Values.Get("back")))
}
