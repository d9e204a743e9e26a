// This program creates a key, moves it in a package and downloads a backup, with a client from oapi-codegen.
package main

import (
	"bytes"
	"context"
	"log"
	"net/http"
	"os"
	"strings"
)

var ctx = context.Background()

func connect(url string) *ClientWithResponses {
	token, err := os.ReadFile("ci.token")
	check(err)
	c, err := NewClientWithResponses(url+"/api/v1", WithRequestEditorFn(func(_ context.Context, r *http.Request) error {
		r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
		return nil
	}))
	check(err)
	return c
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

// ok returns a response that reports success.
func ok[R interface{ StatusCode() int }](r R, err error) R {
	check(err)
	if r.StatusCode() >= 300 {
		log.Panicf("%+v", r)
	}
	return r
}

func finish(c *ClientWithResponses, id string) *ActsJob {
	for {
		switch job := ok(c.GetJobWithResponse(ctx, id, &GetJobParams{Wait: new(int64(60))})).JSON200; job.State {
		case "done":
			return job
		case "failed":
			log.Panic(*job.Error)
		}
	}
}

func main() {
	node1, node2 := connect(os.Getenv("node1")), connect(os.Getenv("node2"))
	ok(node1.CreateKeyWithResponse(ctx, "offline-ca", CreateKeyJSONRequestBody{Label: new("by-client")}))

	build := ok(node1.CreatePackageWithResponse(ctx, CreatePackageJSONRequestBody{Slot: "offline-ca", To: &[]string{"node2"}}))
	digest := *finish(node1, build.JSON202.Id).Result
	file := ok(node1.DownloadPackageWithResponse(ctx, digest)).Body
	ok(node2.UploadPackageWithBodyWithResponse(ctx, "application/octet-stream", bytes.NewReader(file)))
	if report := finish(node2, ok(node2.ImportPackageWithResponse(ctx, digest)).JSON202.Id).Report; report.Imported != 1 {
		log.Panicf("%+v", report)
	}

	check(os.WriteFile("client.tar", ok(node1.DownloadBackupWithResponse(ctx)).Body, 0o600))

	missing, err := node1.GetKeyWithResponse(ctx, "offline-ca", "no such key")
	if check(err); missing.JSONDefault.Error.Code != "not_found" {
		log.Panicf("%s", missing.Body)
	}
}
