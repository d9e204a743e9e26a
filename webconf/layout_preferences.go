package webconf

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
	zoneCookie  = "__Host-keyferry-zone" // set by console.js, so that pages without scripts show local time too
)

func (c *call) cookie(name string) string {
	cookie, err := c.Cookie(name)
	if err != nil {
		return ""
	}
	return cookie.Value
}

// setPreferenceCookie sets a preference, or deletes it if the value is empty.
func (c *call) setPreferenceCookie(name, value string) {
	cookie := &http.Cookie{Name: name, Value: value, Path: "/", MaxAge: 365 * 24 * 3600, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode}
	if value == "" {
		cookie.MaxAge = -1
	}
	c.SetCookie(cookie)
}

func (c *call) theme() string {
	if theme := c.cookie(themeCookie); theme == "light" || theme == "dark" {
		return theme
	}
	return ""
}

var zoneName = regexp.MustCompile(`^[A-Z][A-Za-z0-9_+-]{0,30}(/[A-Za-z0-9_+-]{1,30}){1,2}$`)

// zone returns the browser's time zone. It is nil if the user prefers UTC, or this machine does not know the zone.
func (c *call) zone() *time.Location {
	name := c.cookie(zoneCookie)
	if c.cookie(utcCookie) != "" || !zoneName.MatchString(name) {
		return nil
	}
	zone, _ := time.LoadLocation(name) // times always name their zone, so falling back to UTC is safe
	return zone
}

func setPreference(c *call) error {
	f := c.readForm("theme")
	switch theme, times := f.text("theme"), f.text("times"); {
	case theme == "light", theme == "dark":
		c.setPreferenceCookie(themeCookie, theme)
	case theme == "system":
		c.setPreferenceCookie(themeCookie, "")
	case times == "utc":
		c.setPreferenceCookie(utcCookie, "yes")
	case times == "local":
		c.setPreferenceCookie(utcCookie, "")
	default:
		return echo.NewHTTPError(http.StatusBadRequest, "the theme must be light, dark or system")
	}
	return c.redirect(localPath(f.Values.Get("back")))
}
