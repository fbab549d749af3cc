package shop

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// callerHeader tells Trinamo which lines of the project send each request.
type callerHeader struct{}

func (callerHeader) Do(request *http.Request) (*http.Response, error) {
	fields, stack := url.Values{}, make([]uintptr, 256)
	frames := runtime.CallersFrames(stack[:runtime.Callers(2, stack)])
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		path, err := filepath.Rel(os.Getenv("TRINAMO_ROOT"), frame.File)
		if err != nil || !filepath.IsLocal(path) || strings.HasPrefix(path, "vendor") {
			continue
		}
		at := fmt.Sprintf("%s:%d", filepath.ToSlash(path), frame.Line)
		if fields.Add("at", at); strings.HasSuffix(path, "_test.go") {
			fields.Set("call", fmt.Sprintf("%s+%x", at, frame.PC-frame.Entry)) // one line may make several calls
			if len(fields["at"]) == 1 {
				fields.Set("test-code", "1")
			}
			break
		}
	}
	request.Header.Set("Trinamo-Caller", fields.Encode())
	return http.DefaultClient.Do(request)
}
