package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/answers"
)

// TestAnswers replays the HTTP transcripts in testdata/answers, and checks that each complete
// response matches S3's.
func TestAnswers(t *testing.T) {
	t.Parallel()
	files, err := glob.In("testdata", "answers/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d files: %v", len(files), err)
	}

	s := harness.Start(t, "HANGAR_S3_DISKS_ENCRYPTED=true") // S3 always encrypts
	service := &answers.Service{
		Endpoint: s.S3, Region: harness.Region, Client: &http.Client{Transport: &http.Transport{DisableCompression: true}},
		Keys: map[string]aws.Credentials{
			"":          {AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey},
			"a forger":  {AccessKeyID: harness.AccessKey, SecretAccessKey: strings.Repeat("0", 64)},
			"a phantom": {AccessKeyID: "GKnobody0000000000000000001", SecretAccessKey: harness.SecretKey},
		},
	}

	n := 0
	for _, file := range files {
		cases, err := answers.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		for i := range cases {
			c := &cases[i]
			n++
			names := map[string]string{
				"host": strings.TrimPrefix(s.S3, "http://"), "region": harness.Region, "key-id": harness.AccessKey,
				"bucket": fmt.Sprintf("case-%03d", n), "other": fmt.Sprintf("case-%03d-other", n), // this bucket does not exist yet
			}

			t.Run(strings.TrimSuffix(filepath.Base(file), ".txt")+"/"+c.Title, func(t *testing.T) {
				t.Parallel()
				bucket := answers.Case{Steps: []answers.Step{{Method: http.MethodPut, Status: http.StatusOK}}}
				if err := service.Replay(harness.Context(t), &bucket, names); err != nil {
					t.Fatal(err)
				}
				if err := service.Replay(harness.Context(t), c, names); err != nil {
					t.Errorf("%s\n%v; want no error", file, err)
				}
			})
		}
	}
}
