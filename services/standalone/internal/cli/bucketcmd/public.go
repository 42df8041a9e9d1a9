package bucketcmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// setPublic applies update together with --public or --private, and verifies the effective access.
// revision is as for updateBucket.
func setPublic(c *command.CLI, cmd *cobra.Command, bucket string, public bool, update adminv2.BucketUpdate, revision string) error {
	b, policyRevision, err := c.ReadBucket(cmd, bucket)
	if err == nil {
		update.Settings["policy"], err = publicPolicy(b, public)
	}
	if err != nil {
		return err
	}
	if err := updateBucket(c, cmd, string(b.ID), update, cmp.Or(revision, policyRevision)); err != nil {
		return err
	}

	b, err = c.FindBucket(cmd, string(b.ID))
	if err == nil && public && (b.Public == nil || !slices.Contains(b.Public.Permissions, "read")) {
		return errors.New("the policy is saved, but anonymous downloads are not allowed: check the public access block and Deny statements")
	} else if err == nil && !public && b.Public != nil {
		return errors.New("other rules still allow anonymous access: see hangar access list " + bucket)
	}
	return err
}

// publicPolicy adds or removes the statement for anonymous downloads. An empty policy becomes nil.
func publicPolicy(b adminv2.BucketInfo, public bool) (json.RawMessage, error) {
	const publicSid = "AnybodyMayRead" // shared with the console's Public access form
	if public && len(b.GlobalAliases) == 0 {
		return nil, errors.New("anonymous clients need a global alias: add one with hangar bucket alias")
	}

	document := map[string]any{"Version": "2012-10-17"}
	name := append(b.GlobalAliases, "")[0]
	statements := []any{}
	if p := b.Settings.Policy; p != nil {
		document = nil
		name = p.Bucket()
		decoder := json.NewDecoder(strings.NewReader(p.String()))
		decoder.UseNumber() // keeps the numbers in conditions exact
		if err := decoder.Decode(&document); err != nil {
			return nil, err
		}
		if statements, _ = document["Statement"].([]any); statements == nil {
			statements = []any{document["Statement"]}
		}
	}

	statements = slices.DeleteFunc(statements, func(statement any) bool {
		s, _ := statement.(map[string]any)
		return s["Sid"] == publicSid && s["Effect"] == "Allow" && s["Principal"] == "*" && s["Action"] == "s3:GetObject"
	})
	if public {
		statements = append(statements, map[string]any{"Sid": publicSid, "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::" + name + "/*"})
	} else if len(statements) == 0 {
		return nil, nil
	}
	document["Statement"] = statements
	return json.Marshal(map[string]any{"bucket": name, "document": document, "minio": b.Settings.Policy.MinIO()})
}
