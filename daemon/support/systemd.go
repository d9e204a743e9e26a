package support

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
)

// Unit is the name of the daemon's systemd unit.
const Unit = "keyferry.service"

// unitDirs is systemd's search path for units, by priority.
const unitDirs = "/etc/systemd/system.control:/run/systemd/system.control:/etc/systemd/system:/run/systemd/system:" +
	"/usr/local/lib/systemd/system:/usr/lib/systemd/system:/lib/systemd/system"

// UnitFiles returns the unit and its drop-ins, without comments and without values that could be secret. It also adds the secrets that
// it finds to f, so that f removes them from the other parts of the bundle, such as the log.
//
// It reads the files itself, because systemctl needs a running systemd.
func UnitFiles(f *Filter) (string, error) {
	var units, dropIns []string
	for _, dir := range filepath.SplitList(cmp.Or(os.Getenv("SYSTEMD_UNIT_PATH"), unitDirs)) {
		if _, err := os.Stat(filepath.Join(dir, Unit)); err == nil {
			units = append(units, filepath.Join(dir, Unit))
		}
		for _, sub := range []string{Unit + ".d", "service.d"} {
			found, _ := filepath.Glob(filepath.Join(dir, sub, "*.conf")) // fails for a bad pattern only
			dropIns = append(dropIns, found...)
		}
	}

	if len(units) == 0 {
		return "", errors.New(Unit + " is not installed")
	}

	// systemd applies drop-ins in the order of their names. Of those with the same name, the first counts.
	slices.SortStableFunc(dropIns, func(a, b string) int { return strings.Compare(filepath.Base(a), filepath.Base(b)) })
	dropIns = slices.CompactFunc(dropIns, func(a, b string) bool { return filepath.Base(a) == filepath.Base(b) })
	var all strings.Builder
	var errs []error
	for _, path := range append(units[:1], dropIns...) {
		b, err := os.ReadFile(path)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		fmt.Fprintf(&all, "# %s\n%s\n", path, f.unit(string(files.Decode(b))))
	}

	return all.String(), errors.Join(errs...)
}

var (
	unitComment = regexp.MustCompile(`(?m)^[ \t]*[#;].*\n?`)
	section     = regexp.MustCompile(`^\[(Unit|Service|Install)\]$`)
	directive   = regexp.MustCompile(`^([A-Z][A-Za-z]+)\s*=\s*(.*)`)
	ownCommand  = regexp.MustCompile(`^[-+!]*/\S*/keyferry [\w /.=-]*$`) // a command line that runs keyferry, with plain arguments
	assignment  = regexp.MustCompile(`[=:]([^\s"']+)`)                   // the value in NAME=value or NAME:value

	// harmless are the directives whose values are shown. Any other is hidden, also a mistyped one.
	harmless = regexp.MustCompile(`^((Protect|Private|Restrict|Limit|Memory|SystemCall|Device|Timeout|Restart|Kill|OOM|CPU|Tasks|` +
		`Condition|StartLimit|IPAddress)\w*|` +
		`\w+(Paths|Directory|DirectoryMode|DirectoryPreserve)|Description|Documentation|Wants|Requires|RequiresMountsFor|After|Before|BindsTo|PartOf|WantedBy|` +
		`Type|NotifyAccess|WatchdogSec|User|Group|SupplementaryGroups|DynamicUser|UMask|AmbientCapabilities|CapabilityBoundingSet|NoNewPrivileges|` +
		`LockPersonality|ProcSubset|RemoveIPC|EnvironmentFile|LoadCredential|LoadCredentialEncrypted|StandardOutput|StandardError)$`)
)

// unit returns the text of a unit file or drop-in without its comments, and with every value hidden that is not known to be harmless.
func (f *Filter) unit(text string) string {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	text = strings.ReplaceAll(unitComment.ReplaceAllString(text, ""), "\\\n", " ")
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		m := directive.FindStringSubmatch(line)
		switch {
		case line == "":
			continue
		case section.MatchString(line):
		case m == nil: // not a directive, so it could be anything
			line = hidden
		// m[1] is the name of the directive, and m[2] its value. These lines stay as they are.
		case m[2] == "", harmless.MatchString(m[1]), strings.HasPrefix(m[1], "Exec") && ownCommand.MatchString(m[2]):
		default:
			line = m[1] + "=" + hidden
			// A line such as Environment=PIN=1234 contains a secret that a log may quote, so the filter must remove it there too. A
			// value that is part of the unit's name, such as "keyferry", is no secret.
			for _, a := range assignment.FindAllStringSubmatch(m[2], -1) {
				f.hide(a[1], Unit)
			}
		}

		out.WriteString(line + "\n")
	}

	return out.String()
}

// UnitState returns systemd's status of the daemon's process.
func UnitState(ctx context.Context) (string, error) {
	return Run(ctx, "systemctl", "show", Unit, "--no-pager",
		"--property=LoadState,UnitFileState,NeedDaemonReload,ActiveState,SubState,Result,StatusText,NRestarts,"+
			"ExecMainStartTimestamp,ExecMainCode,ExecMainStatus,MemoryCurrent,TasksCurrent")
}

// Journal returns the last entries of the unit. Modules write to syslog directly, so without moduleOutput it returns only the
// daemon's own output and systemd's messages about it.
func Journal(ctx context.Context, moduleOutput bool) (string, error) {
	match := []string{"_SYSTEMD_UNIT=" + Unit, "_TRANSPORT=stdout", "SYSLOG_IDENTIFIER=keyferry", "+", "_PID=1", "UNIT=" + Unit}
	if moduleOutput {
		match = []string{"--unit", Unit}
	}
	text, err := Run(ctx, "journalctl", append([]string{"--quiet", "--no-pager", "--all", "--utc", "--output=short-iso-precise", "--lines=10000"}, match...)...)
	if err == nil && text == "" {
		err = errors.New("the journal has no entries of " + Unit + " that this user may read. Run the command as root or, without systemd, name the log with --log")
	}
	return string(lastLines([]byte(text))), err
}
