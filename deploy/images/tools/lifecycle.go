package main

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"
	"github.com/spf13/pflag"
)

// lifecycleCommands are the commands of `mc ilm rule`. Older scripts leave out the word "rule".
var lifecycleCommands = []mcCommand{
	{"ilm rule add", 1, onTarget(addRule)}, {"ilm add", 1, onTarget(addRule)},
	{"ilm rule ls|list|export", 1, onTarget(exportRules)}, {"ilm ls|list|export", 1, onTarget(exportRules)},
	{"ilm rule import", 1, onTarget(importRules)}, {"ilm import", 1, onTarget(importRules)},
	{"ilm rule rm|remove", 1, onTarget(removeRules)}, {"ilm rm|remove", 1, onTarget(removeRules)},
}

// ruleFlags are the flags of lifecycleCommands.
type ruleFlags struct {
	id, prefix, tags           string
	days, noncurrentDays, keep int
	markers, all               bool
}

func (r *ruleFlags) define(f *pflag.FlagSet) {
	f.StringVar(&r.id, "id", "", "")
	f.StringVar(&r.prefix, "prefix", "", "")
	f.StringVar(&r.tags, "tags", "", "")
	f.IntVar(&r.days, "expire-days", 0, "")
	f.IntVar(&r.days, "expiry-days", 0, "")
	f.IntVar(&r.noncurrentDays, "noncurrent-expire-days", 0, "")
	f.IntVar(&r.noncurrentDays, "noncurrentversion-expiration-days", 0, "")
	f.IntVar(&r.keep, "noncurrent-expire-newer", 0, "")
	f.BoolVar(&r.markers, "expire-delete-marker", false, "")
	f.BoolVar(&r.all, "all", false, "")
}

// filter selects the objects of a new rule. Without --prefix, the path in the bucket is the prefix.
func (r *ruleFlags) filter(path string) lifecycle.Filter {
	prefix := cmp.Or(r.prefix, path)
	if r.tags == "" {
		return lifecycle.Filter{Prefix: prefix}
	}

	var tags []lifecycle.Tag
	for pair := range strings.SplitSeq(r.tags, "&") {
		key, value, _ := strings.Cut(pair, "=")
		tags = append(tags, lifecycle.Tag{Key: key, Value: value})
	}
	if len(tags) == 1 && prefix == "" && tags[0].Key != "" {
		return lifecycle.Filter{Tag: tags[0]}
	}
	return lifecycle.Filter{And: lifecycle.And{Prefix: prefix, Tags: tags}}
}

func readRules(c *mcCall, t target) (*lifecycle.Configuration, error) {
	config, err := t.GetBucketLifecycle(c.ctx, t.bucket)
	if minio.ToErrorResponse(err).Code == "NoSuchLifecycleConfiguration" {
		return lifecycle.NewConfiguration(), nil
	}
	return config, err
}

func addRule(c *mcCall, t target) error {
	config, err := readRules(c, t)
	if err != nil {
		return err
	}

	r := &c.rule
	id := cmp.Or(r.id, strings.ToLower(rand.Text()))
	config.Rules = append(config.Rules, lifecycle.Rule{
		ID: id, Status: "Enabled", RuleFilter: r.filter(t.key),
		Expiration:                  lifecycle.Expiration{Days: lifecycle.ExpirationDays(r.days), DeleteMarker: lifecycle.ExpireDeleteMarker(r.markers)},
		NoncurrentVersionExpiration: lifecycle.NoncurrentVersionExpiration{NoncurrentDays: lifecycle.ExpirationDays(r.noncurrentDays), NewerNoncurrentVersions: r.keep},
	})
	if err := t.SetBucketLifecycle(c.ctx, t.bucket, config); err != nil {
		return err
	}
	return c.say("Lifecycle configuration rule added with ID `%s` to %s.", id, c.args[0])
}

// exportRules fails for a bucket without rules, which scripts test for.
func exportRules(c *mcCall, t target) error {
	config, err := t.GetBucketLifecycle(c.ctx, t.bucket)
	if err != nil {
		return err
	}
	return json.NewEncoder(c.out).Encode(config)
}

func importRules(c *mcCall, t target) error {
	config := lifecycle.NewConfiguration()
	decoder := json.NewDecoder(os.Stdin)
	decoder.DisallowUnknownFields() // a rule without its mistyped filter would expire the whole bucket
	if err := decoder.Decode(config); err != nil {
		return fmt.Errorf("standard input: %w: see the output of mc ilm rule export; a Filter has Prefix, Tag, And, ObjectSizeLessThan or ObjectSizeGreaterThan", err)
	}
	if config.Empty() {
		return errors.New("standard input has no lifecycle rules")
	}
	if err := t.SetBucketLifecycle(c.ctx, t.bucket, config); err != nil {
		return err
	}
	return c.say("Lifecycle configuration imported successfully to `%s`.", c.args[0])
}

func removeRules(c *mcCall, t target) error {
	all := c.rule.all && c.force
	if all == (c.rule.id != "") {
		return errors.New("pass either --id, or --all with --force")
	}
	config, err := readRules(c, t)
	if err != nil {
		return err
	}

	before := len(config.Rules)
	config.Rules = slices.DeleteFunc(config.Rules, func(r lifecycle.Rule) bool { return all || r.ID == c.rule.id })
	if !all && len(config.Rules) == before {
		return fmt.Errorf("there is no rule with the ID `%s`", c.rule.id)
	}
	if err := t.SetBucketLifecycle(c.ctx, t.bucket, config); err != nil {
		return err
	}
	return c.say("Rules for `%s` removed.", c.args[0])
}
