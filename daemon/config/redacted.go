package config

import (
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
)

// Hidden replaces a value that could be a secret in the result of Redacted.
const Hidden = "(hidden)"

// public lists the settings whose text is never a secret. Any other text is hidden, including that of a new setting.
var public = []string{
	"name", "socket", "restart_units", "allowed_addresses", "clock_limit", "log_level", "admin_module",
	"peer.listen", "peer.address", "seal.tpm", "metrics.listen",
	"webconf.listen", "webconf.passkey_domain", "webconf.trusted_proxies",
	"syslog.address", "syslog.facility",
	"module.name", "module.path", "library.name", "library.path", "library.ask", "cards.module", "cards.readers",
	"kubernetes.name", "webhook.name",
	"backup.name", "backup.directory", "backup.region", "backup.profile",
	"notify.name", "notify.smtp", "notify.format", "notify.tls", "notify.severity",
}

// paths name files, as do all settings that end in _file or _dir.
var paths = []string{"syslog.certificate", "syslog.key", "webconf.certificate", "webconf.key"}

// servers are URLs of which the scheme and host are shown.
var servers = []string{"webconf.url", "kubernetes.server", "webhook.url", "backup.s3", "backup.sftp", "notify.url"}

// Redacted returns a copy for bug reports, without secrets, user names and mail addresses. It shares no memory with c.
func (c File) Redacted() File {
	return redacted("", reflect.ValueOf(c)).Interface().(File)
}

// redacted copies the value of a setting. Of a table such as env, it keeps the names.
func redacted(setting string, v reflect.Value) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	if v.IsZero() {
		return out
	}

	switch v.Kind() {
	case reflect.String:
		out.SetString(redactValue(setting, v.String()))
	case reflect.Bool, reflect.Int, reflect.Int64:
		out.Set(v)
	case reflect.Pointer:
		out.Set(redacted(setting, v.Elem()).Addr())
	case reflect.Slice:
		for i := range v.Len() {
			out.Set(reflect.Append(out, redacted(setting, v.Index(i))))
		}
	case reflect.Map:
		out.Set(reflect.MakeMap(v.Type()))
		for name, value := range v.Seq2() {
			out.SetMapIndex(name, redacted(setting, value))
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("toml"), ",")
			if field.IsExported() {
				out.FieldByIndex(field.Index).Set(redacted(strings.TrimPrefix(setting+"."+name, "."), value))
			}
		}
	}

	return out
}

func redactValue(setting, value string) string {
	isPath := strings.HasSuffix(setting, "_file") || strings.HasSuffix(setting, "_dir") || slices.Contains(paths, setting)
	if slices.Contains(public, setting) || (isPath && filepath.IsAbs(value)) {
		return value
	}
	u, err := url.Parse(value)
	if !slices.Contains(servers, setting) || err != nil || u.Host == "" {
		return Hidden
	}
	server := u.Scheme + "://" + u.Host
	if strings.TrimSuffix(value, "/") == server {
		return value
	}
	return server + "/" + Hidden
}
