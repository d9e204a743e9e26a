package files

import (
	"fmt"
	"os"
	"os/user"
)

// RefuseRoot returns an error if this process is root, and path belongs to another user, who could not use the files that root creates.
// what names the path in the error, such as "the data directory /var/lib/app".
func RefuseRoot(path, what string) error {
	info, err := os.Stat(path)
	if err != nil || os.Geteuid() != 0 || stat(info).Uid == 0 {
		return nil
	}

	name := fmt.Sprint(stat(info).Uid)
	prefix := fmt.Sprintf("setpriv --reuid %s --regid %d --clear-groups", name, stat(info).Gid)
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
		prefix = "runuser -u " + name + " --"
	}
	return fmt.Errorf("%s belongs to the user %s, who could not use the files that root would create there. To run this command as that user, put %q before it",
		what, name, prefix)
}
