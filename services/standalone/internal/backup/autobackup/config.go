package autobackup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/shared/domain/quantity"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	maxDestinations = 16
	defaultVerify   = "2%"
)

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,39}$`)

// Config holds the settings of scheduled backups.
type Config struct {
	To           string             `env:"HANGAR_BACKUP_TO" desc:"Destination of daily backups: an existing directory, or s3://BUCKET/FOLDER with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL"`
	Keep         quantity.Retention `env:"HANGAR_BACKUP_KEEP" envDefault:"1y" desc:"How long daily backups are kept, as with hangar backup --keep"`
	Verify       string             `env:"HANGAR_BACKUP_VERIFY" envDefault:"2%" desc:"How much of the destination is read back after each daily backup: a percentage of its files, a size such as 500MB, or 0"`
	KeyFile      string             `env:"HANGAR_BACKUP_KEY_FILE" desc:"File with the key that encrypts daily backups, from hangar seal key new"`
	Destinations string             `env:"HANGAR_BACKUP_DESTINATIONS" file:"true" desc:"Named backup destinations in YAML, each with its own schedule, retention and credentials: see docs/guide/backup.md"`
}

// IsSet reports whether the settings ask for backups.
func (c *Config) IsSet() bool { return c.To != "" || c.Destinations != "" }

// Validate checks the settings, but not the destinations: a missing disk must not stop the server.
func (c *Config) Validate() error {
	_, err := c.destinations(work.Window{})
	return err
}

// destinations returns HANGAR_BACKUP_TO and the named destinations. window is their default time of day.
func (c *Config) destinations(window work.Window) ([]destination, error) {
	all, err := parseList(c.Destinations, window)
	if err != nil {
		return nil, fmt.Errorf("HANGAR_BACKUP_DESTINATIONS: %w", err)
	}
	if c.To != "" {
		d, err := c.unnamed(window)
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}

	seen := map[string]bool{}
	for _, d := range all {
		if seen[d.location()] {
			return nil, fmt.Errorf("HANGAR_BACKUP_DESTINATIONS: %s is configured twice: name it once, there or in HANGAR_BACKUP_TO", d.location())
		}
		seen[d.location()] = true
	}
	return all, nil
}

// unnamed returns the destination of HANGAR_BACKUP_TO.
func (c *Config) unnamed(window work.Window) (d destination, err error) {
	d = destination{to: c.To, env: os.Getenv, every: day, at: window, keep: time.Duration(c.Keep), keyFile: c.KeyFile}
	switch {
	case c.Keep <= 0:
		return d, errors.New("HANGAR_BACKUP_KEEP must be a duration such as 30d or 1y")
	case !isS3(c.To) && strings.Contains(c.To, "://"):
		return d, errors.New("HANGAR_BACKUP_TO must be a directory or s3://BUCKET/FOLDER")
	}

	if d.budget, err = backup.ParseBudget(cmp.Or(c.Verify, defaultVerify)); err != nil {
		return d, fmt.Errorf("HANGAR_BACKUP_VERIFY: %w", err)
	}
	if _, err := backup.OpenRepository(d.to, d.env); err != nil {
		return d, fmt.Errorf("HANGAR_BACKUP_TO: %w", err)
	}
	return d, nil
}

func isS3(to string) bool { return strings.HasPrefix(to, "s3://") }

// entry holds the fields of one destination in HANGAR_BACKUP_DESTINATIONS.
type entry map[string]string

var (
	commonFields = []string{"to", "every", "at", "keep", "verify", "keyFile"}
	// s3Fields maps the variables that hangar backup reads to the fields that replace them.
	s3Fields = map[string]string{
		"AWS_ENDPOINT_URL": "endpoint", "AWS_REGION": "region", "AWS_CA_BUNDLE": "caFile",
		"AWS_ACCESS_KEY_ID": "accessKey", "AWS_SECRET_ACCESS_KEY": "secretKey",
	}
	// quotedValue matches the part of a YAML error that may show a secret.
	quotedValue = regexp.MustCompile(" `.*| '.{2,}'")
)

func parseList(text string, window work.Window) (all []destination, _ error) {
	var entries map[string]entry
	decoder := yaml.NewDecoder(strings.NewReader(text))
	if err := decoder.Decode(&entries); err != nil && !errors.Is(err, io.EOF) {
		reason := strings.Join(strings.Fields(quotedValue.ReplaceAllString(err.Error(), "")), " ")
		return nil, fmt.Errorf("%s: write NAME: {to: DEST} for each destination, or name a file in HANGAR_BACKUP_DESTINATIONS_FILE", reason)
	}
	if err := decoder.Decode(new(any)); !errors.Is(err, io.EOF) {
		return nil, errors.New("write all destinations in one YAML document, without ---")
	}
	if len(entries) > maxDestinations {
		return nil, fmt.Errorf("at most %d destinations are allowed", maxDestinations)
	}

	for _, name := range slices.Sorted(maps.Keys(entries)) {
		if !validName.MatchString(name) {
			return nil, fmt.Errorf("the name %q must consist of up to 40 letters, digits, hyphens and underscores", name)
		}
		d, err := entries[name].parse(window)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		d.name = name
		all = append(all, d)
	}
	return all, nil
}

func (e entry) checkFields() error {
	known := commonFields
	if isS3(e["to"]) {
		known = slices.Concat(known, slices.Sorted(maps.Values(s3Fields)))
	} else if !filepath.IsAbs(e["to"]) {
		return errors.New("to: must be an absolute path or s3://BUCKET/FOLDER")
	}

	for _, field := range slices.Sorted(maps.Keys(e)) {
		if !slices.Contains(known, field) {
			field, _, _ = strings.Cut(field, ":") // without a space after the colon, the value is part of it
			return fmt.Errorf("unknown field %q: this destination takes %s", field, strings.Join(known, ", "))
		}
		if e[field] == "" { // an empty keyFile must not result in a plaintext backup
			return fmt.Errorf("%s: give a value, or remove the field", field)
		}
	}
	if isS3(e["to"]) && (e["accessKey"] == "" || e["secretKey"] == "") {
		return errors.New("s3:// needs accessKey and secretKey, and endpoint unless the store is Amazon S3")
	}
	return nil
}

func (e entry) parse(window work.Window) (d destination, err error) {
	if err := e.checkFields(); err != nil {
		return d, err
	}
	d = destination{to: e["to"], keyFile: e["keyFile"], env: func(variable string) string { return e[s3Fields[variable]] }}

	d.every, err = quantity.Span(cmp.Or(e["every"], "1d"))
	if err != nil || d.every < time.Hour || d.every > 366*day || d.every%day != 0 && day%d.every != 0 {
		return d, errors.New("every: must be whole days up to a year, such as 7d, or hours that divide a day, such as 6h")
	}
	if d.at, err = work.ParseWindow(cmp.Or(e["at"], window.String())); err != nil {
		return d, fmt.Errorf("at: %w", err)
	}
	if d.keep, err = quantity.ParseRetention(cmp.Or(e["keep"], "1y")); err != nil || d.keep < time.Hour {
		return d, errors.New("keep: must be at least an hour, such as 30d or 1y; write months as days, because m can also mean minutes")
	}
	if d.budget, err = backup.ParseBudget(cmp.Or(e["verify"], defaultVerify)); err != nil {
		return d, fmt.Errorf("verify: %w", err)
	}

	_, err = backup.OpenRepository(d.to, d.env)
	return d, err
}
