package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/status/paths"
	"golang.org/x/net/html"
)

func (s slotBench) read(name string) []byte {
	content, err := os.ReadFile(s.path(name))
	s.succeeds(err)
	return content
}

// given returns the fields that are not empty.
func given(fields map[string]string) map[string]string {
	maps.DeleteFunc(fields, func(_, value string) bool { return value == "" })
	return fields
}

// A commandOperator uses the command line.
type commandOperator struct{ slotBench }

func (o commandOperator) keys(verb, rest string, e entry) error {
	args := o.args("keys " + verb + " " + o.slot + " " + rest)
	for flag, value := range given(map[string]string{"--purpose": e.purpose, "--name": e.name, "--host": e.host, "--crl-url": e.crlURL}) {
		args = append(args, flag, value)
	}
	_, err := o.n.keyferry("", args...)
	return err
}

func (o commandOperator) createKey(key string) error { return o.keys("create", key, entry{}) }

func (o commandOperator) certify(key string, e entry) error {
	if e.issuer != "" {
		key += " --ca " + e.issuer
	}
	return o.keys("certify", key+" --replace", e)
}

func (o commandOperator) signRequest(request string, e entry) error {
	return o.keys("sign-request", e.issuer+" @"+request, e)
}

func (o commandOperator) signCRL(key string) error {
	return errors.Join(o.keys("crl enable", key, entry{}), o.keys("crl sign", key, entry{}))
}

func (o commandOperator) revoke(key, serial string) error {
	return o.keys("crl revoke", key+" --reason superseded --serial 0x"+serial, entry{})
}

// An apiOperator sends JSON to the socket.
type apiOperator struct{ slotBench }

func (o apiOperator) send(method, path string, fields map[string]any) error {
	body, err := json.Marshal(fields)
	o.succeeds(err)
	request, err := http.NewRequestWithContext(o.Context(), method, "http://keyferry/api/v1/slots/"+o.slot+path, bytes.NewReader(body))
	o.succeeds(err)
	request.Header.Set("Content-Type", "application/json")

	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", o.n.socket)
	}
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	o.succeeds(err)
	_, err = o.answerOf(response)
	return err
}

// answerOf returns the body of a response. A refusal is an error that has the body too.
func (s slotBench) answerOf(response *http.Response) (string, error) {
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	s.succeeds(err)

	if response.StatusCode >= http.StatusBadRequest {
		return string(body), fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), nil
}

func (apiOperator) fields(e entry) map[string]any {
	fields := map[string]any{}
	for name, value := range given(map[string]string{"use": e.purpose, "common_name": e.name}) {
		fields[name] = value
	}
	for name, value := range given(map[string]string{"alternative_names": e.host, "crl_urls": e.crlURL}) {
		fields[name] = []string{value}
	}
	return fields
}

func (o apiOperator) createKey(key string) error {
	return o.send(http.MethodPost, "/keys", map[string]any{"label": key})
}

func (o apiOperator) certify(key string, e entry) error {
	fields := o.fields(e)
	if e.issuer != "" {
		fields["issuer_slot"] = o.slot
		fields["issuer_key"] = e.issuer
	}
	if chain := o.status(key).Chain; len(chain) > 0 {
		fields["replaces"] = chain[0].SHA256
	}
	return o.send(http.MethodPost, "/key/"+key+"/certificate", fields)
}

func (o apiOperator) signRequest(request string, e entry) error {
	fields := o.fields(e)
	fields["request"] = o.read(request)
	return o.send(http.MethodPost, "/key/"+e.issuer+"/certificate/sign", fields)
}

func (o apiOperator) signCRL(key string) error {
	path := "/key/" + key + "/crl"
	return errors.Join(o.send(http.MethodPut, path, map[string]any{"on": true}), o.send(http.MethodPost, path+"/sign", map[string]any{}))
}

func (o apiOperator) revoke(key, serial string) error {
	return o.send(http.MethodPost, "/key/"+key+"/crl/revoke", map[string]any{"serial": "0x" + serial, "reason": "superseded"})
}

// A formOperator sends the forms of WebConf with all that they preselect.
type formOperator struct {
	slotBench
	browser *approver
}

func newFormOperator(s slotBench) formOperator {
	browser := newApprover(s.T, s.n, "olga")
	s.run("people roles olga --role crypto-officer")
	browser.login("olga", demoPerson{name: "olga"}.own())
	return formOperator{s, browser}
}

// submit sends the first form of a page that has an action, confirms its review, and returns the next page.
func (o formOperator) submit(page, action string, entered map[string]string) (string, error) {
	o.Helper()
	document, err := html.Parse(strings.NewReader(page))
	o.succeeds(err)

	for form := range document.Descendants() {
		if target, _ := attributeOf(form, "action"); form.Data != "form" || target != action {
			continue
		}

		values := preselectedIn(form)
		for name, value := range given(entered) {
			values.Set(name, value)
		}
		next, err := o.post(action, values)
		if strings.Contains(next, `name="review_id"`) {
			return o.submit(next, action, nil)
		}
		return next, err
	}

	o.Fatalf("no form for %s in %s", action, page)
	return "", nil
}

func (o formOperator) post(action string, values url.Values) (string, error) {
	request, err := http.NewRequestWithContext(o.Context(), http.MethodPost, o.browser.webconf+action, strings.NewReader(values.Encode()))
	o.succeeds(err)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "text/html")

	response, err := o.browser.client.Do(request)
	o.succeeds(err)
	return o.answerOf(response)
}

func attributeOf(n *html.Node, name string) (string, bool) {
	at := slices.IndexFunc(n.Attr, func(a html.Attribute) bool { return a.Key == name })
	if at < 0 {
		return "", false
	}
	return n.Attr[at].Val, true
}

// preselectedIn returns what a browser sends for a form in which nothing was entered.
func preselectedIn(form *html.Node) url.Values {
	values := url.Values{}
	for n := range form.Descendants() {
		name, _ := attributeOf(n, "name")
		value, _ := attributeOf(n, "value")
		kind, _ := attributeOf(n, "type")
		_, checked := attributeOf(n, "checked")
		_, selected := attributeOf(n, "selected")

		switch {
		case n.Type != html.ElementNode:
		case n.Data == "input" && (checked || !slices.Contains([]string{"radio", "checkbox", "file"}, kind)):
			values.Add(name, value)
		case n.Data == "textarea" && n.FirstChild != nil:
			values.Add(name, n.FirstChild.Data)
		case n.Data == "textarea":
			values.Add(name, "")
		case n.Data == "option":
			if list, _ := attributeOf(n.Parent, "name"); selected || !values.Has(list) {
				values.Set(list, value)
			}
		}
	}
	return values
}

func (formOperator) fields(e entry) map[string]string {
	return map[string]string{"use": e.purpose, "common_name": e.name, "alternative_names": e.host, "crl_urls": e.crlURL}
}

func (o formOperator) createKey(key string) error {
	path := paths.Slot(o.slot) + "/new-key"
	_, err := o.submit(o.browser.send(path, nil), path, map[string]string{"label": key})
	return err
}

// previewAndSign sends a form for a certificate, and then that of its review.
func (o formOperator) previewAndSign(page, action string, entered map[string]string) error {
	preview, err := o.submit(page, action+"/preview", entered)
	if err != nil {
		return err
	}
	_, err = o.submit(preview, action, nil)
	return err
}

func (o formOperator) certify(key string, e entry) error {
	entered := o.fields(e)
	if e.issuer != "" {
		entered["signer"] = o.status(e.issuer).Fingerprint
	}
	path := paths.Certificate(o.slot, o.status(key).Fingerprint)
	return o.previewAndSign(o.browser.send(path+"?do=certify", nil), path, entered)
}

func (o formOperator) signRequest(request string, e entry) error {
	path := paths.Certificate(o.slot, o.status(e.issuer).Fingerprint)
	page, err := o.submit(o.browser.send(path+"?do=sign", nil), path+"/sign/preview", map[string]string{"request": string(o.read(request))})
	if err != nil {
		return err
	}
	return o.previewAndSign(page, path+"/sign", o.fields(e))
}

func (o formOperator) signCRL(key string) error {
	path := paths.CRL(o.slot, o.status(key).Fingerprint)
	if _, err := o.submit(o.browser.send(path, nil), path, nil); err != nil {
		return err
	}
	_, err := o.submit(o.browser.send(path+"/sign", nil), path+"/sign", nil)
	return err
}

func (o formOperator) revoke(key, serial string) error {
	path := paths.CRL(o.slot, o.status(key).Fingerprint) + "/revoke"
	_, err := o.submit(o.browser.send(path+"?serial="+serial, nil), path, map[string]string{"reason": "superseded"})
	return err
}
