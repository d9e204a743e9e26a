package base

import (
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
)

// Forms and files have the limits of the API.
const (
	MaxForm    = api.MaxJSON
	MaxKeyList = api.MaxKeyList
	MaxUpload  = api.MaxPackage
	MaxBackup  = api.MaxBackup
	UploadTime = httpserve.TransferTimeout
)

// CreateTime is how long a page waits for a token to create a key: as long as the API does.
const CreateTime = httpserve.CreateKeyTimeout

// BriefJob is how long a form waits for the result of its job, before it shows the progress instead.
const BriefJob = 5 * time.Second

// maxKept bounds the forms that are kept until they are approved: there are 20 open requests of a person at most.
const maxKept = 200

// PollSeconds is how often a visible page fetches itself again.
const PollSeconds = 2

// Streams of news. All together may not take the connections that others need.
const (
	MostSessionStreams = 6
	MostStreams        = 200
)

// Rows of one page: what people scroll through, and what a browser draws at once.
const (
	CoverageRows = 100
	ObjectRows   = 50 // of people, nodes, applications and signing clients
	SlotRows     = 50
)
