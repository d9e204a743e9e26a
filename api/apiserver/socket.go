package apiserver

import (
	"context"
	"net"
	"net/http"
	"os/user"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"golang.org/x/sys/unix"
)

// SocketHandler returns the API for the Unix socket, whose file permissions decide who may use it.
// Each caller acts as the node's command line. The http.Server needs ConnContext.
func (s *Server) SocketHandler() http.Handler {
	return s.newRouter(admitLocal, func(op *api.Operation) bool { return op.Reach != api.SigningClients })
}

func admitLocal(c *call, op *api.Operation) (err error) {
	if c.actor, err = socketActor(c.ctx); err != nil || op.Always || op.Reach == api.Public {
		return err
	}
	if c.m == nil {
		return c.notMember
	}
	if op.Method == http.MethodGet { // the leader decides on a change, and there is no token to check
		c.catchUp()
	}
	return c.authorizeOperation(op)
}

type uidKey struct{}

// ConnContext records which user is at the other end of a Unix socket (unix(7), SO_PEERCRED).
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	conn, ok := c.(*net.UnixConn)
	if !ok {
		return ctx
	}

	raw, err := conn.SyscallConn()
	if err != nil {
		return ctx
	}

	var cred *unix.Ucred
	var credErr error
	err = raw.Control(func(fd uintptr) { cred, credErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err != nil || credErr != nil {
		return ctx
	}
	return context.WithValue(ctx, uidKey{}, cred.Uid)
}

// socketActor looks up the user for each request, because a slow directory service must not delay accepting connections.
func socketActor(ctx context.Context) (model.Actor, error) {
	uid, ok := ctx.Value(uidKey{}).(uint32)
	if !ok {
		return model.Actor{}, &model.Error{Code: model.Denied, Message: "the caller is not known: the API is served only on the node's Unix socket"}
	}
	return model.Actor{Kind: model.ByConsole, Name: userName(uid)}, nil
}

// userName returns the name of a user, or the number if there is no name that fits into the audit log.
func userName(uid uint32) string {
	id := strconv.FormatUint(uint64(uid), 10)
	u, err := user.LookupId(id)
	if err != nil || u.Username == "" || len(u.Username) > 64 || strings.TrimSpace(u.Username) != u.Username {
		return "uid " + id
	}
	return u.Username
}
