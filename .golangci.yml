# What the linters hold us to. Layering (which package may import which) is a
# test of its own: tests/tidy.
version: "2"
run:
  build-tags: [compose] # tests that need Docker
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - errcheck
    - errorlint
    - forbidigo
    - funlen
    - govet
    - ineffassign
    - misspell
    - nilerr
    - noctx
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    forbidigo:
      forbid:
        - pattern: ^filepath\.Glob$
          msg: a directory named "disk [1]" would be read as a pattern; use glob.In or os.ReadDir
    funlen:
      lines: -1
      statements: 60
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Conn).Close
        - (*crypto/tls.Conn).Close
        - (net.Listener).Close
        - (io.ReadCloser).Close
        - (io/fs.File).Close
        - fmt.Fprintf(os.Stderr)
        - fmt.Fprintln(os.Stderr)
    misspell:
      ignore-rules: [transferer, mosquitto]
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: error-strings
        - name: errorf
        - name: receiver-naming
        - name: indent-error-flow
        - name: superfluous-else
        - name: unreachable-code
  exclusions:
    generated: strict
    rules:
      - path: _test\.go
        linters: [funlen, errcheck, noctx, bodyclose, unparam]
      # What is printed for a person is lost with the terminal.
      - path: ^(services/standalone|bench|internal|cmd|commands|standalone)
        linters: [errcheck]
        text: fmt.Fprint
      # Processes that are stopped by a signal, not by a context.
      - text: os/exec.Command must not be called
        linters: [noctx]
formatters:
  enable: [gofmt]
