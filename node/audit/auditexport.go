package audit

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/sha512"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Export writes the entries from since to until (zero: no bound) and their signatures, including those in the archive. The
// export is itself recorded in the audit log. It needs a role that sees all isolated slots. The caller flushes to.
func (t *Trail) Export(ctx context.Context, caller callers.Caller, to io.Writer, since, until time.Time) error {
	if err := CheckPeriod(since, until); err != nil {
		return acts.Refusing(err)
	}

	pik, err := t.keys.Signer()
	if err != nil {
		return acts.Refusing(err)
	}

	act := acts.Act{Caller: caller, Permission: model.MayExportAudit, Name: "audit.export", Object: "cluster/" + t.h.State().Cluster.ID,
		Detail: describeRange(since, until)}
	return t.h.Acts.DoLocally(ctx, act, func() error {
		_, err := pik.Sign(rand.Reader, sha512.New().Sum(nil), crypto.SHA512) // later, a failure could only cut off a download
		if err != nil {
			return fmt.Errorf("the audit log was not exported, because the admin token of %s cannot sign: %w", t.h.Name(), err)
		}

		s := t.h.State()
		if t.Archive == nil {
			err = Write(ctx, to, s, Between(s.Audit, since, until), t.h.Name(), t.keys.NodeCertificate(), pik)
		} else {
			err = t.Archive.export(ctx, to, since, until, pik)
		}
		if err != nil {
			err = fmt.Errorf("the audit log was not exported: %w", err)
		}
		return err
	})
}

func describeRange(since, until time.Time) string {
	var words []string
	if !since.IsZero() {
		words = append(words, "from "+since.UTC().Format(time.RFC3339))
	}
	if !until.IsZero() {
		words = append(words, "until "+until.UTC().Format(time.RFC3339))
	}
	return strings.Join(words, " ")
}
