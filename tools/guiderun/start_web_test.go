package guiderun

// webPKI adds the slot web, with the key www and its certificate from issuing-2026. node1 has that certificate in www.crt, and those of
// both CAs in chain.pem.
var webPKI = &Start{
	Name: "web-pki",
	From: backedUpPKI,
	Prepare: func(w *World) {
		w.On("node1").Type(`keyferry slots create web --for servers --node all
			keyferry keys create web www
			keyferry keys request web www --purpose tls --host www.example.com --file first.csr
			keyferry keys sign-request IssuingCA issuing-2026 first.csr --purpose tls --days 90 --crl-url http://pki.example.com/issuing.crl >www.crt
			keyferry keys import-certificate web www www.crt
			keyferry keys certificate IssuingCA issuing-2026 --save chain --file chain.pem
			keyferry wait web www --nodes 3`)
	},
	Resume: func(w *World) {
		resumePKI(w)
		w.On("node1").Must("keyferry wait web www --nodes 3")
	},
}
