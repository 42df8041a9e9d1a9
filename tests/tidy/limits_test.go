package tidy

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const (
	inGateway = "services/gateway/internal/"
	inAdmin   = "services/admin/internal/"
)

// documentedLimits ties the numbers in docs/reference/limits.md to the code. Each # in a phrase is a number
// with an optional unit, and has one expression over the constants and defaults of a package.
var documentedLimits = []struct{ phrase, dir, expressions string }{
	{"object key | #", "shared/domain/object", "MaxKeyBytes"},
	{"one part | #", inGateway + "s3", "maxPutBytes"},
	{"# parts |\n| maximum object size | #", "shared/rows/record", "MaxPart MaxObjectBytes"},
	{"waiting # for a slot", inGateway + "httpd", "admitTimeout"},
	{"# for memory", inGateway + "blockstream", "memoryWait"},
	{"requests, per port | #", "services/gateway", "HANGAR_S3_MAX_REQUESTS"},
	{"in addition | #", inGateway + "httpd", "MaxDownloads"},
	{"buffers | # and #", "services/gateway", "HANGAR_WRITE_MEMORY*3/4 HANGAR_READ_MEMORY*3/4"},
	{"documents above #", inGateway + "s3", "smallDocumentBytes"},
	{"| # | |\n| archives", inGateway + "httpd", "documentBytes*3/4"},
	{"unpacked | #", inGateway + "archive", "slots"},
	{"K2V polls | #", "services/gateway", "HANGAR_K2V_MAX_POLLS"},
	{"responses above # | #", inGateway + "items", "freeBytes memory"},
	{"console | # of #", inAdmin + "httpapi", "maxTransfersPerKey maxTransfers"},
	{"may create # service", inAdmin + "minioapi", "maxOwnAccounts"},
	{"name of #, a description of # and a policy of #", inAdmin + "minioapi", "maxAccountNameBytes maxDescriptionBytes maxOwnPolicyBytes"},
	{"more than # for a block", inGateway + "blockstream", "slowBlock"},
	{"one block of #", "services/gateway", "HANGAR_BLOCK_BYTES"},
	{"beyond # only while its disk has #", inGateway + "spool", "guaranteedBytes reserveBytes"},
	{"always leaves #", "services/standalone", "maxControlReserve"},
	{"about # idle", inGateway + "httpd", "MaxIdleConns"},
	{"keeps # connections", inAdmin + "httpapi", "maxConnections"},
	{"(at most #) | #", inGateway + "httpd", "HeaderBytes HeaderTimeout"},
	{"a byte | #", "services/gateway", "HANGAR_S3_STALL_TIMEOUT"},
	{"| # times as long", inGateway + "httpd", "proxyStallFactor"},
	{"clients) | #", inGateway + "httpd", "maxStall"},
	{"keep-alive | #", inGateway + "httpd", "IdleTimeout"},
	{"XML | #; #", inGateway + "s3", "maxXMLBytes maxLongXMLBytes"},
	{"# elements and attributes, # levels", inGateway + "s3xml", "MaxElements maxDepth"},
	{"| policy | #", "shared/domain/policy", "MaxBytes"},
	{"POST form | #", inGateway + "htmlform", "MaxFieldBytes"},
	{"CORS rules | # rules, #", "shared/domain/setting", "maxCORSRules maxCORSBytes"},
	{"lifecycle rules | # rules, #", "shared/domain/setting", "maxLifecycleRules maxLifecycleBytes"},
	{"# files, # of content", inGateway + "archive", "MaxFiles MaxBytes"},
	{"# of names", inGateway + "s3", "maxNameBytes"},
	{"expand to # plus #", inGateway + "archive", "freeBytes maxRatio"},
	{"# of tar headers; #", inGateway + "archive", "maxHeaderBytes maxFileHeaders"},
	{"truncated to #", "shared/runtime/telemetry", "maxValueBytes"},
}

var limitUnits = map[string]float64{"": 1, "bytes": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40, "s": 1, "min": 60, "hours": 3600}

// TestDocumentedLimits fails if a number in docs/reference/limits.md differs from the code, or is not checked.
func TestDocumentedLimits(t *testing.T) {
	text, err := os.ReadFile("../../docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}

	page := string(text)
	for _, l := range documentedLimits {
		found := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(l.phrase), "#", `(\d+(?:[,.]\d+)*)(?: (bytes|[KMGT]iB|s|min|hours)\b)?`)).FindStringSubmatch(page)
		if found == nil {
			t.Errorf("the page lacks %q", l.phrase)
			continue
		}

		page = strings.Replace(page, found[0], l.phrase, 1)
		for i, expression := range strings.Fields(l.expressions) {
			result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, expandConstants(t, packageSource(t, l.dir), expression))
			if err != nil {
				t.Fatalf("%s: %v", expression, err)
			}
			value, _ := constant.Float64Val(result.Value)
			number, unit := found[2*i+1], found[2*i+2]
			if want := strconv.FormatFloat(math.Round(10*value/limitUnits[unit])/10, 'f', -1, 64); strings.ReplaceAll(number, ",", "") != want {
				t.Errorf("the page says %q, but %s is %s %s", found[0], expression, want, unit)
			}
		}
	}

	page = regexp.MustCompile(`status \d{3}`).ReplaceAllString(page, "")
	for _, line := range regexp.MustCompile(`.* \d.*`).FindAllString(page, -1) {
		t.Errorf("add the numbers of this line to documentedLimits: %s", line)
	}
}

func packageSource(t *testing.T, dir string) (source string) {
	dir = filepath.Join("../..", dir)
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}

	for _, f := range files {
		if strings.HasSuffix(f.Name(), ".go") && !strings.HasSuffix(f.Name(), "_test.go") {
			text, err := os.ReadFile(filepath.Join(dir, f.Name()))
			if err != nil {
				t.Fatal(err)
			}
			source += string(text)
		}
	}
	return source
}

// expandConstants replaces each name in an expression with its definition: a constant, the default
// of a configuration field, or the default of a setting. Durations become seconds.
func expandConstants(t *testing.T, source, expression string) string {
	return regexp.MustCompile(`\b[A-Za-z][\w.]*`).ReplaceAllStringFunc(expression, func(name string) string {
		if known, ok := map[string]string{"time.Second": "1", "time.Minute": "60", "time.Hour": "3600", "max": "max", "fairshare.PerTenant": ""}[name]; ok {
			return known
		}
		const definitions = `(?m)^(?:\t|const |var )%[1]s += (.+?)(?: +//.*)?$|= cmp\.Or\(c\.%[1]s, (.+)\)$|"%[1]s" envDefault:"(\d+)s?"`
		found := regexp.MustCompile(fmt.Sprintf(definitions, strings.TrimPrefix(name, "c."))).FindStringSubmatch(source)
		if found == nil {
			t.Fatalf("%s is not defined", name)
		}
		return "(" + expandConstants(t, source, strings.Join(found[1:], "")) + ")"
	})
}
