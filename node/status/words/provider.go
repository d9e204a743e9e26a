package words

// Sentences about the company login.
const (
	LinkAdvice = "The link works once, within 7 days. Give it to the person directly, and not through the company's mail or chat: " +
		"anyone who reads it first can take the account."

	SecretExposed = "A node that has left the cluster knows the client secret. At the provider, replace the secret and remove that node's redirect " +
		"address. Then enter the new secret here."
)
