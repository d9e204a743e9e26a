package guiderun

import "fmt"

// A card is a token of SoftHSM. It is inserted while its directory is in /media/reader, which all machines share.
const (
	cardPIN    = "246810"
	checkValue = `[0-9a-f]{4}(?: [0-9a-f]{4}){3}`
)

func connectReader(m *Machine) {
	m.Must(`mkdir -p /media/reader /media/drawer
		echo "directories.tokendir = /media/reader" >/media/reader.conf
		export SOFTHSM2_CONF=/media/reader.conf KEYFERRY_CARD_MODULE=/usr/lib/softhsm/libsofthsm2.so`)
}

// insertCards leaves only the cards of these people in the reader.
func insertCards(m *Machine, holders ...string) {
	m.Must("find /media/reader -mindepth 1 -maxdepth 1 -exec mv -t /media/drawer {} +")
	for _, holder := range holders {
		m.Must("mv /media/drawer/" + holder + " /media/reader")
	}
}

// insertNewCard leaves only a blank card in the reader.
func insertNewCard(m *Machine, holder, pin string) {
	insertCards(m)
	m.Must(fmt.Sprintf(`softhsm2-util --init-token --free --label %[1]s --so-pin 12345678 --pin %s
		mv /media/reader/* /media/reader/%[1]s`, holder, pin))
}

// requestAnswer starts the registration of Anna's card, which prints a request and waits in the background for the answer.
func requestAnswer(w *World) {
	createAccount(w, "anna", "crypto-user")
	w.On("node1").Must(`mkfifo /tmp/answer
		{ echo ` + quote(password) + `; cat /tmp/answer; } | keyferry custodians cards add anna >/mnt/request.txt 2>&1 &`)
	w.On("desk").Await("sed -n '/^-----BEGIN/,/^-----END/p' /mnt/request.txt | tee request.txt", "-----END")
}

// pasteAnswer ends Anna's registration, and registers the cards of the other custodians.
func pasteAnswer(w *World) {
	node := w.On("node1")
	node.Must("cat >/tmp/answer", w.Seen(`(?s)-----BEGIN[^\n]*ANSWER.*?-----END[^\n]*`))
	node.Await("keyferry custodians cards", "anna")

	connectReader(node)
	for _, holder := range []string{"bert", "cleo"} {
		createAccount(w, holder, "crypto-user")
		insertNewCard(node, holder, cardPIN)
		node.Type("keyferry card prepare; keyferry custodians cards add " + holder + " --reader")
	}
	w.Means("5f3a 9c01 77e2 b4d8", w.Seen(`Registered +(`+checkValue+`)`))
}

func registerForBackups(w *World, holder, fullName string) {
	insertCards(w.On("node1"), holder)
	w.On("node1").Type("keyferry backup cards add " + quote(fullName) + " --reader")
}

func init() {
	firstPIN := []Answer{{Prompt: "PIN of card", Text: "123456"}}

	scenarios["smart-cards"] = Scenario{
		Start:   loneNode,
		Answers: []Answer{{Prompt: "PIN", Text: cardPIN}},
		Varies:  []string{`slot ID (0x\w+)`},
		Steps: []Step{
			{Block: "ykman", Skip: "the machines have no YubiKey"},
			{Block: "card prepare", On: "desk", Answers: firstPIN, Before: func(w *World) {
				connectReader(w.On("desk"))
				insertNewCard(w.On("desk"), "anna", "123456")
			}},
			{Block: "card pin", On: "desk", Answers: firstPIN},
			{Block: "card answer", On: "desk", Before: requestAnswer, After: pasteAnswer},
			{Block: "slots custodians", Before: func(w *World) {
				w.On("node1").Type("keyferry slots create payments --no-backup")
				w.On("node1").Type("keyferry keys create payments signing-2027 --purpose other --no-certificate")
				insertCards(w.On("node1"), "anna")
			}},
			{Block: "slots contribute", After: func(w *World) {
				insertCards(w.On("node1"), "bert")
				w.On("node1").Type("keyferry slots contribute --as bert --reader")
				w.On("node1").Await("keyferry slots show payments", "shared")
			}},
			{Block: "backup cards add", Before: func(w *World) {
				setUpBackups(w)
				insertCards(w.On("node1"), "anna")
			}},
			{Block: "backup cards use", Before: func(w *World) {
				registerForBackups(w, "bert", "Bert Olsen")
				registerForBackups(w, "cleo", "Cleo Marsh")
			}},
			{Block: "change finish"},
			{Block: "backup drill", Before: func(w *World) { insertCards(w.On("node1"), "anna", "bert") }},
			{Block: "cards remove"},
			{Block: "Dora Lind", Before: func(w *World) {
				insertNewCard(w.On("node1"), "dora", cardPIN)
				w.On("node1").Type("keyferry card prepare")
				registerForBackups(w, "dora", "Dora Lind")
			}},
		},
	}
}
