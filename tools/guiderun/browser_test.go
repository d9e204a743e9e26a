package guiderun

import "fmt"

// requestID is the pattern for the request that a command has last created.
const requestID = `requested as (\w+)`

// logIn logs in to WebConf on node1. Later commands there call it in this session, with "webconf PATH ARGUMENTS".
func logIn(w *World, account string) {
	w.On("node1").Must(fmt.Sprintf(`webconf() {
			curl -fsS --cacert /var/lib/keyferry/owner.pem -b /tmp/cookies -c /tmp/cookies "https://node1%s$1" "${@:2}"
		}
		rm -f /tmp/cookies
		webconf /login -d name=%s --data-urlencode password=%s`, domain, account, quote(password)))
}

// approve lets people approve the newest request in WebConf.
func approve(w *World, accounts ...string) {
	page := "/approvals/" + w.Seen(requestID)
	for _, account := range accounts {
		logIn(w, account)
		w.On("node1").Must(fmt.Sprintf(`webconf %[1]s/approve -d hash="$(webconf %[1]s | grep -oPm1 'name="hash" value="\K[^"]+')"`, page))
	}
}

// approveLater lets a person approve the next request, while the command that has made it waits.
func approveLater(w *World, account string) {
	logIn(w, account)
	w.On("node1").Must(`( (
		until id=$(keyferry approvals -o json | jq -er 'map(select(.state == "waiting"))[0].id'); do sleep 0.2; done
		webconf "/approvals/$id/approve" -d hash="$(webconf "/approvals/$id" | grep -oPm1 'name="hash" value="\K[^"]+')"
	) >/dev/null 2>&1 & )`)
}
