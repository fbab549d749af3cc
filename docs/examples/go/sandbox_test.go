package shop

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
)

// templateFile has the tables if no `trinamo run` is around the tests. It is in the package's folder, or above it.
const templateFile = "template.yaml"

// box is a client with its own copy of the tables. A fault names it by its ID.
type box struct {
	*dynamodb.Client
	ID, AccessKeyID, SecretAccessKey string
}

// sandbox returns a box that ends with the test.
func sandbox(t *testing.T) box {
	t.Helper()
	if trinamoError != nil {
		t.Fatal(trinamoError)
	}
	templateFolder() // Go's test cache then depends on the template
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
	t.Helper()
	text, _ := json.Marshal(body)
	request, _ := http.NewRequest(method, os.Getenv("TRINAMO_URL")+"/_trinamo/"+path, bytes.NewReader(text))
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ = io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK || json.Unmarshal(text, result) != nil {
		t.Fatalf("%s %s: %s: %s", method, path, response.Status, text)
	}
}

var (
	trinamoError error
	trinamoRun   *exec.Cmd // keeps the pipe to the server open
)

const trinamoMarker = "trinamo-environment"

func init() {
	if len(os.Args) == 2 && os.Args[1] == trinamoMarker { // this is the copy that startTrinamo runs
		environment, _ := json.Marshal(os.Environ())
		fmt.Printf("\n%s%s\n", trinamoMarker, environment)
		io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}
	if os.Getenv("TRINAMO_RUN") == "" {
		trinamoError = startTrinamo()
	}
}

// startTrinamo runs a copy of this program under `trinamo run`, and takes over its environment. The copy waits for the end of
// its input. The system closes that pipe even if the tests are killed, so no process stays behind.
func startTrinamo() error {
	folder, err := templateFolder()
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	trinamoRun = exec.Command("trinamo", "run", "--init", templateFile, "--", self, trinamoMarker)
	trinamoRun.Dir = folder
	_, inputError := trinamoRun.StdinPipe()
	output, outputError := trinamoRun.StdoutPipe()
	trinamoRun.Stderr = trinamoRun.Stdout
	if err := errors.Join(inputError, outputError, trinamoRun.Start()); err != nil {
		return fmt.Errorf("%w\ninstall it with `pipx install path/to/trinamo` (a clone), and run `pipx ensurepath`", err)
	}
	reader, printed := bufio.NewReader(output), ""
	for {
		line, err := reader.ReadString('\n')
		if err != nil {
			return fmt.Errorf("trinamo did not start (%v); its flags are in sandbox_test.go:\n%s", trinamoRun.Wait(), printed+line)
		}
		if text, found := strings.CutPrefix(line, trinamoMarker); found {
			fmt.Fprint(os.Stderr, strings.TrimSuffix(printed, "\n")) // notes about the template
			go io.Copy(os.Stderr, reader)
			return setEnvironment(text)
		}
		printed += line
	}
}

func setEnvironment(text string) error {
	var variables []string
	if err := json.Unmarshal([]byte(text), &variables); err != nil {
		return err
	}
	os.Clearenv() // `trinamo run` also removes variables, such as AWS_PROFILE
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		os.Setenv(name, value)
	}
	return nil
}

func templateFolder() (string, error) {
	folder, _ := os.Getwd()
	for ; ; folder = filepath.Dir(folder) {
		if _, err := os.Stat(filepath.Join(folder, templateFile)); err == nil {
			return folder, nil
		}
		if folder == filepath.Dir(folder) {
			return "", fmt.Errorf("found no %s; correct the constant templateFile in sandbox_test.go", templateFile)
		}
	}
}
