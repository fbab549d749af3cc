package shop

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
)

// box is a client with its own copy of the tables. A fault names it by its ID.
type box struct {
	*dynamodb.Client
	ID, AccessKeyID, SecretAccessKey string
}

// sandbox returns a box that ends with the test.
func sandbox(t *testing.T) box {
	if os.Getenv("TRINAMO_RUN") == "" { // reading it also keeps `go test` from caching the result
		t.Fatal("run the tests with: trinamo run --init template.yaml -- go test ./...")
	}
	var box box
	control(t, "POST", "sandboxes", map[string]any{"name": t.Name()}, &box)
	t.Cleanup(func() {
		outcome := map[bool]string{false: "passed", true: "failed"}[t.Failed()]
		if t.Skipped() && !t.Failed() {
			outcome = "skipped"
		}
		control(t, "DELETE", "sandboxes/"+box.ID, map[string]any{"outcome": outcome}, new(any))
	})
	keys := aws.Credentials{AccessKeyID: box.AccessKeyID, SecretAccessKey: box.SecretAccessKey}
	box.Client = dynamodb.New(dynamodb.Options{
		BaseEndpoint: aws.String(os.Getenv("TRINAMO_URL")),
		Region:       os.Getenv("AWS_REGION"),
		Credentials:  aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return keys, nil }),
		HTTPClient:   callerHeader{}, // optional: findings then name lines of code
	})
	return box
}

// control sends a request to Trinamo's control API.
func control(t *testing.T, method, path string, body, result any) {
	text, _ := json.Marshal(body)
	request, _ := http.NewRequest(method, os.Getenv("TRINAMO_URL")+"/_trinamo/"+path, bytes.NewReader(text))
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || json.NewDecoder(response.Body).Decode(result) != nil {
		t.Fatalf("%s %s: %s", method, path, response.Status)
	}
}
