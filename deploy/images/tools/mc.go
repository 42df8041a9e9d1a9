package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/policy"
)

// mcCall is a parsed mc command line. MinIO's own mc is under the AGPL, so this package implements
// the commands that start scripts and health checks use, with MinIO's Go SDK.
type mcCall struct {
	ctx  context.Context
	out  io.Writer
	args []string // the arguments after the command's name

	configDir, api, region                                   string
	insecure, ignoreExisting, withLock, versioned, recursive bool
	force, versions                                          bool
	adminFlags
	rule ruleFlags
}

// mcCommand is a command with its minimum number of arguments. A | separates the spellings of a word.
type mcCommand struct {
	words string
	args  int
	run   func(*mcCall) error
}

// cut returns the arguments after the command's words, if they begin with those words.
func (m mcCommand) cut(args []string) (rest []string, found bool) {
	for word := range strings.FieldsSeq(m.words) {
		if len(args) == 0 || !slices.Contains(strings.Split(word, "|"), args[0]) {
			return nil, false
		}
		args = args[1:]
	}
	return args, true
}

var mcCommands = []mcCommand{
	{"alias set", 2, setAlias}, {"config host add", 2, setAlias}, {"ready", 1, awaitReady}, {"ping", 1, ping},
	{"mb", 1, makeBuckets}, {"anonymous set", 2, setAnonymous}, {"policy set", 2, setAnonymous}, {"version enable", 1, onTarget(enableVersioning)},
	{"ls", 1, onTarget(list)}, {"stat", 1, onTarget(stat)}, {"cp", 2, upload}, {"pipe", 1, onTarget(pipe)}, {"cat", 1, onTarget(cat)},
	{"rm", 1, onEachTarget(removeObjects)}, {"rb", 1, onEachTarget(removeBucket)},
	{"version suspend", 1, onTarget(suspendVersioning)}, {"anonymous|policy set-json", 2, setBucketPolicy},
}

// onTarget parses the first argument as ALIAS/BUCKET/KEY, and passes the result to the command.
func onTarget(run func(*mcCall, target) error) func(*mcCall) error {
	return func(c *mcCall) error {
		t, err := c.target(c.args[0])
		if err != nil {
			return err
		}
		return run(c, t)
	}
}

func mc(ctx context.Context, args []string, out io.Writer) error {
	c := &mcCall{ctx: ctx, out: out}
	f := flags("mc")
	f.StringVarP(&c.configDir, "config-dir", "C", cmp.Or(os.Getenv("MC_CONFIG_DIR"), filepath.Join(os.Getenv("HOME"), ".mc")), "")
	f.StringVar(&c.api, "api", "", "")
	f.StringVar(&c.region, "region", "", "")
	f.BoolVar(&c.insecure, "insecure", slices.Contains([]string{"1", "true", "on"}, os.Getenv("MC_INSECURE")), "")
	f.BoolVarP(&c.ignoreExisting, "ignore-existing", "p", false, "")
	f.BoolVarP(&c.withLock, "with-lock", "l", false, "")
	f.BoolVar(&c.versioned, "with-versioning", false, "")
	f.BoolVarP(&c.recursive, "recursive", "r", false, "")
	f.BoolVar(&c.force, "force", false, "")
	f.BoolVar(&c.versions, "versions", false, "")
	c.define(f)
	if slices.Contains(args, "ilm") { // mc rm must not accept a filter that it would ignore
		c.rule.define(f)
	}

	// These flags are accepted and ignored.
	f.BoolP("quiet", "q", false, "")
	f.BoolP("wait", "w", false, "")
	f.BoolP("exit", "x", false, "")
	f.IntP("count", "c", 0, "")
	f.String("path", "", "")
	for _, name := range []string{"no-color", "json", "cluster-read", "maintenance"} {
		f.Bool(name, false, "")
	}

	unknown := f.Parse(args)
	var known []string
	for _, command := range slices.Concat(mcCommands, lifecycleCommands, adminCommands) {
		known = append(known, command.words)
		rest, found := command.cut(f.Args())
		if !found {
			continue
		}
		c.args = rest
		if unknown != nil || len(c.args) < command.args {
			return cmp.Or(unknown, fmt.Errorf("%s lacks an argument", command.words))
		}
		return command.run(c)
	}
	return fmt.Errorf("this image has a small mc with the commands %s. For others, install MinIO's mc, which works with this server", strings.Join(known, ", "))
}

func (c *mcCall) say(format string, args ...any) error {
	_, err := fmt.Fprintf(c.out, format+"\n", args...)
	return err
}

// awaitReady waits until the server accepts writes.
func awaitReady(c *mcCall) error {
	for {
		err := c.health("cluster")
		if err == nil {
			return c.say("The cluster '%s' is ready", c.args[0])
		}
		if errors.Is(err, errNoAlias) {
			return err
		}
		if err := c.say("The cluster '%s' is not ready: %v", c.args[0], err); err != nil {
			return err
		}

		select {
		case <-time.After(time.Second):
		case <-c.ctx.Done():
			return c.ctx.Err()
		}
	}
}

// ping sends one liveness check.
func ping(c *mcCall) error {
	if err := c.health("live"); err != nil {
		return err
	}
	return c.say("%s: status=ok", c.args[0])
}

func (c *mcCall) health(check string) error {
	a, err := c.alias(strings.TrimSuffix(c.args[0], "/"))
	if err != nil {
		return err
	}

	transport, err := c.transport()
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()

	ctx, stop := context.WithTimeout(c.ctx, 10*time.Second)
	defer stop()

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(a.URL, "/")+"/minio/health/"+check, nil)
	if err != nil {
		return err
	}

	resp, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return nil
}

// makeBuckets creates each bucket, and continues after a failure. A path within a bucket becomes a
// folder object.
func makeBuckets(c *mcCall) (failed error) {
	for _, path := range c.args {
		t, err := c.target(path)
		if err != nil {
			return err
		}

		err = t.MakeBucket(c.ctx, t.bucket, minio.MakeBucketOptions{Region: c.region, ObjectLocking: c.withLock})
		if code := minio.ToErrorResponse(err).Code; (c.ignoreExisting || t.key != "") && strings.HasPrefix(code, "BucketAlready") {
			err = nil
		}
		if err == nil && c.versioned {
			err = t.EnableVersioning(c.ctx, t.bucket)
		}
		if err == nil && t.key != "" {
			_, err = t.PutObject(c.ctx, t.bucket, strings.TrimSuffix(t.key, "/")+"/", strings.NewReader(""), 0, minio.PutObjectOptions{})
		}
		if err == nil {
			err = c.say("Bucket created successfully `%s`.", path)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// setAnonymous replaces the bucket policy's statements for one prefix, and keeps the other
// statements.
func setAnonymous(c *mcCall) error {
	access, ok := map[string]policy.BucketPolicy{
		"none": policy.BucketPolicyNone, "private": policy.BucketPolicyNone, "download": policy.BucketPolicyReadOnly,
		"upload": policy.BucketPolicyWriteOnly, "public": policy.BucketPolicyReadWrite,
	}[c.args[0]]
	if !ok {
		return fmt.Errorf("%q is not one of private, download, upload and public", c.args[0])
	}

	t, err := c.target(c.args[1])
	if err != nil {
		return err
	}

	text, err := t.GetBucketPolicy(c.ctx, t.bucket)
	doc := policy.BucketAccessPolicy{Version: "2012-10-17"}
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &doc)
	}
	if err != nil {
		return err
	}

	var changed []byte // an empty document deletes the policy
	doc.Statements = policy.SetPolicy(doc.Statements, access, t.bucket, t.key)
	if len(doc.Statements) > 0 {
		if changed, err = json.Marshal(doc); err != nil {
			return err
		}
	}
	if err := t.SetBucketPolicy(c.ctx, t.bucket, string(changed)); err != nil {
		return err
	}
	return c.say("Access permission for `%s` is set to `%s`", c.args[1], c.args[0])
}

func enableVersioning(c *mcCall, t target) error {
	if err := t.EnableVersioning(c.ctx, t.bucket); err != nil {
		return err
	}
	return c.say("%s versioning is enabled", c.args[0])
}

func suspendVersioning(c *mcCall, t target) error {
	if err := t.SuspendVersioning(c.ctx, t.bucket); err != nil {
		return err
	}
	return c.say("%s versioning is suspended", c.args[0])
}

func setBucketPolicy(c *mcCall) error {
	text, err := os.ReadFile(c.args[0])
	if err != nil {
		return err
	}
	t, err := c.target(c.args[1])
	if err != nil {
		return err
	}
	if err := t.SetBucketPolicy(c.ctx, t.bucket, string(text)); err != nil {
		return err
	}
	return c.say("Access permission for `%s` is set from `%s`", c.args[1], c.args[0])
}
