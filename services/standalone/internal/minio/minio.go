// Package minio translates MinIO's command line, environment variables and defaults into Hangar's
// configuration. The package does not start a server.
package minio

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/services/standalone/internal/importer/diskstore"
)

// ErrHelp is returned for a command line that asks for help.
var ErrHelp = flag.ErrHelp

// Start is the configuration with which Hangar runs in MinIO's place.
type Start struct {
	// Drives are the folders that MinIO would keep its data in.
	Drives []string
	// MasterKey is MINIO_KMS_SECRET_KEY, and KeyName is the name part of that value. Both fields may
	// be empty.
	MasterKey, KeyName string
	// DefaultBuckets are created if they are missing.
	DefaultBuckets []DefaultBucket
	// CAs is a folder with more certificate authorities to trust; empty for none.
	CAs string
	// Environ is the environment, plus Hangar's variables for MinIO's settings.
	Environ []string
	// Notices are one-line messages for the operator.
	Notices []string
	// Unsupported lists the settings in use that Hangar does not keep.
	Unsupported []Unsupported
	// InEffect has the values of the translated settings of `mc admin config`.
	InEffect minioconfig.Values
	// RootDisabled is true if MinIO would refuse the root user and its service accounts.
	RootDisabled bool
	// DefaultPassword is true if the root user is enabled, and has MinIO's password because none is set.
	DefaultPassword bool

	// args and given are the arguments of Read.
	args, given []string
	// vars holds the variables of the environment and of MINIO_CONFIG_ENV_FILE.
	vars map[string]string
	// origins maps each of Hangar's variables to the MinIO flag or variable that it came from.
	origins map[string]string
}

// reader builds a Start.
type reader struct {
	Start
	flags map[string]string
	// understood holds the recognized variables of targets and providers.
	understood map[string]bool
	// inherited holds the variables that come from stored settings.
	inherited map[string]bool
}

func newReader(environ []string) (*reader, error) {
	r := &reader{Start: Start{Environ: slices.Clone(environ), origins: map[string]string{}, vars: map[string]string{}}, flags: map[string]string{}, understood: map[string]bool{}, inherited: map[string]bool{}}
	for _, e := range environ {
		if name, value, _ := strings.Cut(e, "="); !injected.MatchString(e) {
			r.vars[name] = value
		}
	}
	return r, r.readEnvFile()
}

// Read translates the arguments that follow `minio`, and the environment. Each error is one line
// with advice for the operator.
func Read(args, environ []string) (*Start, error) { return read(args, environ, Stored{}) }

// With returns the configuration that results if MinIO's stored settings are added. As in MinIO,
// variables take precedence.
func (s *Start) With(stored Stored) (*Start, error) { return read(s.args, s.given, stored) }

// CheckUnchanged repeats the Read that returned s. It returns an error with advice if the result
// differs, for example because MINIO_CONFIG_ENV_FILE or a password file was edited.
func (s *Start) CheckUnchanged() error {
	now, err := Read(s.args, s.given)
	if err != nil {
		return fmt.Errorf("its configuration is no longer valid: %w", err)
	}

	if !slices.Equal(now.stableEnviron(), s.stableEnviron()) || !maps.Equal(now.vars, s.vars) {
		return errors.New("its configuration files have changed: restart the process with systemctl or docker")
	}
	return nil
}

// stableEnviron returns Environ in sorted order, without the token that each Read generates.
func (s *Start) stableEnviron() []string {
	isRandom := func(e string) bool { return strings.HasPrefix(e, "HANGAR_METRICS_TOKEN=") }
	return slices.DeleteFunc(slices.Sorted(slices.Values(s.Environ)), isRandom)
}

func read(args, environ []string, stored Stored) (*Start, error) {
	r, err := newReader(environ)
	if err != nil {
		return nil, err
	}
	r.args = args
	r.given = environ
	r.inherit(stored)
	r.RootDisabled = cmp.Or(r.vars[minioconfig.RootAccess], "on") != "on"

	dirs, err := r.arguments(args)
	if err != nil {
		return nil, err
	}
	if len(dirs) == 0 {
		dirs = strings.Fields(cmp.Or(r.vars["MINIO_VOLUMES"], r.vars["MINIO_ARGS"], r.vars["MINIO_ENDPOINTS"]))
	}
	if r.Drives, err = localDrives(dirs); err != nil {
		return nil, err
	}
	if err := r.credentials(); err != nil {
		return nil, err
	}
	r.closeConsole(stored.Applied)
	for _, s := range minioconfig.Table {
		if err := r.translate(&s); err != nil {
			return nil, err
		}
	}
	r.certificates()
	r.singleSignOn()
	if err := cmp.Or(r.masterKey(), r.defaultBuckets(), r.eventTargets()); err != nil {
		return nil, err
	}
	r.report()
	r.InEffect = r.inEffect()
	r.noteLaxDefaults()
	return &r.Start, nil
}

// arguments parses the flags, which may appear at any position, and returns the directories.
func (r *reader) arguments(args []string) (dirs []string, err error) {
	f := flag.NewFlagSet("minio", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	for _, s := range minioconfig.Table {
		for _, name := range s.Flags {
			if f.Lookup(name) == nil {
				f.Func(name, "", func(v string) error { r.flags[name] = v; return nil })
			}
		}
	}

	for _, name := range []string{"quiet", "q", "anonymous", "json", "compat", "no-compat", "strict-s3-compat", "log-compress"} {
		f.Bool(name, false, "") // accepted and ignored
	}
	var words []string
	for {
		if err := f.Parse(args); err != nil {
			if errors.Is(err, flag.ErrHelp) {
				return nil, ErrHelp
			}
			return nil, fmt.Errorf("minio: %w", err)
		}
		if f.NArg() == 0 {
			break
		}
		words = append(words, f.Arg(0))
		args = f.Args()[1:]
	}

	if len(words) == 0 || words[0] != "server" {
		return nil, fmt.Errorf("as a replacement for MinIO, Hangar supports only `minio server DIR`, not %q: use hangar for other commands", strings.Join(append([]string{"minio"}, words...), " "))
	}
	return words[1:], nil
}

// localDrives expands the folders of the command line. It refuses drives of other machines.
func localDrives(args []string) (drives []string, err error) {
	if len(args) == 0 {
		return nil, errors.New("specify a data directory: minio server DIR")
	}

	for _, arg := range args {
		if strings.Contains(arg, "://") {
			return nil, fmt.Errorf("minio server accepts only local directories, not %s: for more machines see docs/reference/platforms.md", arg)
		}

		more, err := diskstore.Expand(arg)
		if err != nil {
			return nil, err
		}

		for _, dir := range more {
			if dir = filepath.Clean(dir); strings.Contains(dir, "{") || slices.Contains(drives, dir) {
				return nil, fmt.Errorf("%s: name each drive once, and write a series as /data{1...4}", dir)
			}
			drives = append(drives, dir)
		}
	}
	return drives, nil
}

// credentials refuses a user without a password, and a password without a user. MinIO's default
// credentials are public, and must not silently replace a value that is missing by mistake.
func (r *reader) credentials() (err error) {
	var by [2]string
	names := []string{"MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"}
	for i := range by {
		s := minioconfig.Find(names[i])
		if r.isSet(s.Becomes) {
			by[i] = s.Becomes
		} else if _, by[i], err = r.lookup(s); err != nil {
			return err
		}
	}

	for i, name := range by {
		if other := by[1-i]; name == "" && other != "" {
			return fmt.Errorf("%s is set without %s: set both", other, names[i])
		}
	}

	r.DefaultPassword = by[0] == "" && !r.RootDisabled
	if r.DefaultPassword {
		r.Notices = append(r.Notices, fmt.Sprintf("User and password are %s, the well-known default. Set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD.", minioconfig.DefaultCredential))
	}
	return nil
}

// isSet reports whether one of Hangar's variables is set, even to an empty value, or by its _FILE
// form.
func (r *reader) isSet(name string) bool {
	_, direct := r.vars[name]
	return direct || r.vars[name+"_FILE"] != ""
}

// lookup returns the value of a setting, and the name of the flag or variable that it came from.
// The returned name is empty if the setting is not set.
func (r *reader) lookup(s *minioconfig.Setting) (value, name string, err error) {
	for _, name := range s.Flags {
		if v, ok := r.flags[name]; ok {
			return v, "--" + name, nil
		}
	}

	for _, name := range s.Variables() {
		switch v, ok := r.vars[name]; {
		case v != "":
			return v, name, nil
		case ok && s.Secret && r.vars[name+"_FILE"] == "":
			return "", "", fmt.Errorf("%s is empty: give it a value, or unset it", name)
		}
	}

	for _, name := range s.Names {
		file := r.vars[name+"_FILE"]
		if file == "" || !s.Secret {
			continue
		}
		b, err := smallfile.ReadText(secretFile(file))
		if errors.Is(err, fs.ErrNotExist) && isOptional(file) {
			continue
		}
		if err != nil {
			return "", "", fmt.Errorf("%s_FILE: %w", name, err)
		}
		return strings.TrimSpace(string(b)), name + "_FILE", nil
	}
	return "", "", nil
}

// isOptional reports whether a file may be missing. Container images name such files by default, with
// relative paths. On Windows, even a path that starts at the root of a drive is relative.
func isOptional(name string) bool { return !filepath.IsAbs(name) && runtime.GOOS != "windows" }

// secretFile resolves an optional file in the directory where containers mount their secrets. On
// Windows, any user could create that directory.
func secretFile(name string) string {
	if !isOptional(name) {
		return name
	}
	return filepath.Join("/run/secrets", name)
}

// translate sets Hangar's variable for a MinIO setting, unless the variable is already set.
func (r *reader) translate(s *minioconfig.Setting) error {
	if s.Becomes == "" || r.isSet(s.Becomes) {
		return nil
	}

	value, name, err := r.lookup(s)
	if err != nil {
		return err
	}
	if name == "" {
		value = s.Default
	}
	if s.Convert != nil {
		value = s.Convert(value)
	}

	r.origins[s.Becomes] = name
	r.Environ = append(r.Environ, s.Becomes+"="+value)
	return nil
}

// certificates finds the TLS certificate and the CAs that MinIO would use.
func (r *reader) certificates() {
	dir := r.flags["certs-dir"] + r.flags["S"]
	if home, err := os.UserHomeDir(); dir == "" && err == nil {
		dir = filepath.Join(home, ".minio", "certs")
	}
	if absolute, err := filepath.Abs(dir); err == nil { // commands run in other directories, and read the certificate too
		dir = absolute
	}
	if info, err := os.Stat(filepath.Join(dir, "CAs")); err == nil && info.IsDir() {
		r.CAs = filepath.Join(dir, "CAs")
	}

	cert := filepath.Join(dir, "public.crt")
	key := filepath.Join(dir, "private.key")
	// A certificate that cannot be read must stop the start, instead of turning HTTPS off. Only the
	// default directory may be out of reach, as in a container that runs as a user with HOME=/root.
	_, err := os.Stat(dir)
	inReach := err == nil || r.flags["certs-dir"]+r.flags["S"] != ""
	if !inReach || !osfile.MayExist(cert) || r.isSet("HANGAR_TLS_CERT") {
		return
	}

	for _, api := range []string{"HANGAR_TLS_", "HANGAR_ADMIN_TLS_"} {
		r.Environ = append(r.Environ, api+"CERT="+cert, api+"KEY="+key)
	}
}

// Explain replaces the names of Hangar's variables in an error by the MinIO flags or variables that
// they came from.
func (s *Start) Explain(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	for hangarName, minioName := range s.origins {
		if minioName != "" {
			text = strings.ReplaceAll(text, hangarName+":", minioName+":")
		}
	}
	if text == err.Error() {
		return err
	}
	return errors.New(text)
}

// injected matches the variables that Kubernetes and Docker inject for a service called minio.
var injected = regexp.MustCompile(`^MINIO(_[A-Z0-9_]+)?_(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT_[0-9]+_(TCP|UDP)(_[A-Z]+)?)=|^MINIO(_[A-Z0-9_]+)?_PORT=[a-z]+://`)

// noteLaxDefaults explains how to turn off MinIO's permissive defaults.
func (r *reader) noteLaxDefaults() {
	var strict []string
	for _, s := range []struct{ name, lax, strict string }{{"HANGAR_S3_CORS_ORIGINS", "*", ""}, {"HANGAR_S3_IGNORE_ACLS", "true", "false"}} {
		if slices.Contains(r.Environ, s.name+"="+s.lax) {
			strict = append(strict, s.name+"="+s.strict)
		}
	}
	if len(strict) > 0 {
		r.Notices = append(r.Notices, "As with MinIO, pages of any origin may use buckets, and access control lists are accepted without effect. To refuse both: "+strings.Join(strict, " "))
	}
}
