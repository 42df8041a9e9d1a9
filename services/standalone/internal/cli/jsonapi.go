package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/charset"
	"hangar.example/hangar.git/internal/jsonerr"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
)

// maxJSONInputBytes limits the standard input of json-api. It is well above the largest body that
// the Admin API accepts, because the input may be indented.
const maxJSONInputBytes = 32 << 20

func jsonCommand(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "json-api OPERATION [JSON]", GroupID: "advanced", Short: "Call any operation of the Admin API", Args: cobra.RangeArgs(1, 2),
		Long: `Call any operation of the Admin API and print its JSON response. JSON holds the
operation's parameters; - reads them from standard input. If an operation has both
parameters and a body, pass the body as the member "body".`,
		ValidArgsFunction: c.CompleteArgs(false, completeOperation, nil),
		Example: `  hangar json-api GetClusterStatus
  hangar json-api GetBucketInfo '{"globalAlias": "photos"}'
  hangar json-api CreateKey '{"name": "phone"}'
  hangar json-api UpdateKey '{"id": "GK0123456789abcdef01234567", "body": {"name": "old phone"}}'
  hangar json-api ListWorkers '{"node": "*", "body": {"busyOnly": true}}'`,
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := jsonRequest(args, cmd.InOrStdin())
			if err != nil {
				return err
			}
			a, err := c.Call(cmd, r)
			if err != nil {
				return err
			}
			return a.Write(cmd.OutOrStdout())
		},
	}
}

// jsonRequest turns the arguments of json-api into a request.
func jsonRequest(args []string, stdin io.Reader) (none adminclient.Request, _ error) {
	text := "{}"
	if len(args) > 1 {
		text = args[1]
	}
	if text == "-" {
		b, err := io.ReadAll(io.LimitReader(stdin, maxJSONInputBytes+1))
		if err != nil {
			return none, err
		}
		if len(b) > maxJSONInputBytes {
			return none, command.UsageError(fmt.Errorf("standard input is larger than %d MiB: check that it is the right file", maxJSONInputBytes>>20))
		}
		if b, err = charset.Decode(b); err != nil {
			return none, command.UsageError(fmt.Errorf("standard input: %w", err))
		}
		text = string(b)
	}
	r, err := rawRequest(args[0], []byte(text))
	return r, command.UsageError(err)
}

// operationNames lists the operations of the Admin API that take and return JSON.
func operationNames() []string { return slices.Sorted(maps.Keys(admin.Operations())) }

func completeOperation(*command.CLI, *cobra.Command) ([]cobra.Completion, error) {
	return operationNames(), nil
}

// rawRequest turns an operation and its parameters into a request: operations
// that only tell something take all in the query. Of the others id and node
// are in the query if nothing else is there beside them and body.
func rawRequest(op string, text []byte) (adminclient.Request, error) {
	r := adminclient.Request{Method: http.MethodPost, Operation: op, Body: json.RawMessage(text)}
	if strings.Trim(op, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" || op == "" {
		return r, fmt.Errorf("%q is not an operation name such as GetClusterStatus", op)
	}
	err := jsonerr.Check(text)
	if err != nil && bytes.Contains(bytes.TrimSpace(text), []byte("\n")) {
		return r, fmt.Errorf("the parameters are not valid JSON: %w", err)
	}
	if err != nil {
		return r, fmt.Errorf("the parameters are not valid JSON: expected an object such as '{\"id\": \"…\"}'")
	}
	var members map[string]json.RawMessage
	isObject := json.Unmarshal(text, &members) == nil
	tells := admin.Operations()[op] == http.MethodGet
	if tells && !isObject {
		return r, fmt.Errorf("the parameters of %s must be a JSON object", op)
	}
	query := url.Values{}
	rest := 0
	for name, value := range members {
		switch {
		case name == "body" && !tells:
		case tells || name == "id" || name == "node":
			s := string(value)
			var word string
			if json.Unmarshal(value, &word) == nil {
				s = word
			}
			query.Set(name, s)
		default:
			rest++
		}
	}
	body, split := members["body"]
	switch {
	case tells:
		r.Method, r.Body, r.Query = http.MethodGet, nil, query
	case rest == 0 && (split || len(query) > 0):
		r.Query, r.Body = query, nil
		if split {
			r.Body = body
		}
	}
	return r, nil
}
