package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"
)

// The exit codes of curl.
const (
	curlUsage, curlUnresolved, curlRefused, curlWrite, curlStatus, curlSlow, curlFailed = 2, 6, 7, 23, 22, 28, 56
)

// curl sends one HTTP request. It supports the flags that health checks use.
func curl(ctx context.Context, args []string, out io.Writer) error {
	f := flags("curl")
	fail := f.BoolP("fail", "f", false, "")
	head := f.BoolP("head", "I", false, "")
	include := f.BoolP("include", "i", false, "")
	insecure := f.BoolP("insecure", "k", false, "")
	follow := f.BoolP("location", "L", false, "")
	silent := f.BoolP("silent", "s", false, "")
	shows := f.BoolP("show-error", "S", false, "")
	f.BoolP("verbose", "v", false, "")
	output := f.StringP("output", "o", "-", "")
	method := f.StringP("request", "X", "", "")
	headers := f.StringArrayP("header", "H", nil, "")
	format := f.StringP("write-out", "w", "", "")
	limit := f.Float64P("max-time", "m", 0, "")
	connect := f.Float64("connect-timeout", 0, "")
	if err := f.Parse(args); err != nil {
		return status{curlUsage, fmt.Errorf("%w (this image has a small curl, for health checks)", err)}
	}

	if f.NArg() != 1 {
		return status{curlUsage, errors.New("name one URL")}
	}
	said := func(code int, err error) error {
		if *silent && !*shows {
			err = nil
		}
		return status{code, err}
	}

	if *limit > 0 {
		var stop context.CancelFunc
		ctx, stop = context.WithTimeout(ctx, seconds(*limit))
		defer stop()
	}

	if *method == "" && *head {
		*method = http.MethodHead
	}
	req, err := curlRequest(ctx, *method, f.Arg(0), *headers)
	if err != nil {
		return said(curlUsage, err)
	}

	client := http.Client{Transport: &http.Transport{
		DialContext:     (&net.Dialer{Timeout: seconds(*connect)}).DialContext,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: *insecure}, //nolint:gosec // asked for by -k
	}}
	if !*follow {
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}

	resp, err := client.Do(req)
	if err != nil {
		return said(codeOf(err), err)
	}
	defer resp.Body.Close()
	if *fail && resp.StatusCode >= http.StatusBadRequest {
		return said(curlStatus, fmt.Errorf("the server answered %s", resp.Status))
	}

	to := out
	if *output != "-" {
		file, err := os.Create(*output)
		if err != nil {
			return said(curlWrite, err)
		}
		defer file.Close()
		to = file
	}

	if code, err := show(resp, to, *head || *include); err != nil {
		return said(code, err)
	}
	result := strings.NewReplacer("%{http_code}", fmt.Sprint(resp.StatusCode), "%{response_code}", fmt.Sprint(resp.StatusCode), `\n`, "\n").Replace(*format)
	if _, err := io.WriteString(out, result); err != nil {
		return said(curlWrite, err)
	}
	return nil
}

// curlRequest builds a request from curl's arguments. A URL without a scheme uses HTTP.
func curlRequest(ctx context.Context, method, url string, headers []string) (*http.Request, error) {
	if !strings.Contains(url, "://") {
		url = "http://" + url
	}
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return nil, err
	}

	for _, h := range headers {
		name, value, _ := strings.Cut(h, ":")
		req.Header.Set(name, strings.TrimSpace(value))
	}
	return req, nil
}

// show prints the response body, and before it the status line and headers if withHeader is set.
func show(resp *http.Response, to io.Writer, withHeader bool) (code int, err error) {
	var top strings.Builder
	if withHeader {
		fmt.Fprintf(&top, "%s %s\r\n", resp.Proto, resp.Status)
		if err := resp.Header.Write(&top); err != nil {
			return curlWrite, err
		}
		top.WriteString("\r\n")
	}
	_, err = io.Copy(to, io.MultiReader(strings.NewReader(top.String()), resp.Body))
	return codeOf(err), err
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

func codeOf(err error) int {
	var unresolved *net.DNSError
	var slow net.Error
	switch {
	case errors.As(err, &unresolved):
		return curlUnresolved
	case errors.Is(err, syscall.ECONNREFUSED):
		return curlRefused
	case errors.As(err, &slow) && slow.Timeout():
		return curlSlow
	default:
		return curlFailed
	}
}
