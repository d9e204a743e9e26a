package glewlwyd

import "github.com/chromedp/chromedp"

// EnterPassword fills in and sends the login page, once a browser shows it.
func EnterPassword(person Person) []chromedp.Action[chromedp.Void] {
	return []chromedp.Action[chromedp.Void]{
		chromedp.SendKeys(chromedp.CSS("input#username"), person.Name),
		chromedp.SendKeys(chromedp.CSS("input#password"), person.Password),
		chromedp.Click(chromedp.ID("loginbut")),
	}
}

// Continue returns to the client. Glewlwyd asks for that at each login, also if the browser has a session there.
func Continue() chromedp.Action[chromedp.Void] {
	return chromedp.Click(chromedp.CSS(`button[title="Continue to client application"]`))
}

// AwaitRefusal waits until the login page reports that it does not accept the person.
func AwaitRefusal() chromedp.Action[chromedp.Void] {
	return chromedp.WaitVisible(chromedp.CSS(".toast.show .text-danger"))
}
