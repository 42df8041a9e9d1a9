package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

const (
	parquetSection  = "parquet"
	parquetKey      = "sales.parquet"
	parquetFile     = "'s3://" + bucket + "/" + parquetKey + "'"
	parquetQuery    = "SELECT shop, sum(amount) FROM %s GROUP BY shop ORDER BY shop"
	parquetMegabits = 100
)

// reportParquet times a DuckDB query over a slow link between the gateway and the nodes.
func reportParquet(ctx context.Context, o options) error {
	o.servers = ""
	all, failures := chosen(o, "services$", serviceServers()...)
	version, err := output(ctx, filepath.Join(o.peers, "duckdb"), "--version")
	if err != nil {
		return fmt.Errorf("%w: copy duckdb into the directory of -peers", err)
	}

	rows := [][]string{{"", "file", "the two columns", "traffic", "query time"}}
	for _, v := range all {
		cells := []string{"", "", "", failedCell}
		err := v.with(ctx, o, func(s *side) error {
			sizes, err := s.writeParquet(ctx, o)
			if err != nil {
				return err
			}
			results, err := s.queryParquet(ctx, o)
			if err == nil {
				cells = append(sizes, results...)
			}
			return err
		})
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", v.name, err))
		}
		rows = append(rows, append([]string{v.name}, cells...))
	}
	text := o.caption("%s, with DuckDB %s", o.roundsText(), version) + table(rows) + versionsParagraph(ctx, o, all)
	return errors.Join(failures, o.publish(parquetSection, text))
}

// salesTable returns a subquery with 14 columns. Incompressible ones separate the two that are read.
func salesTable(rows int) string {
	columns := make([]string, 14)
	for i := range columns {
		columns[i] = fmt.Sprintf("hash(range * %d + %d) AS other%[2]d", len(columns), i)
	}
	columns[2] = "(hash(range) % 200)::INTEGER AS shop"
	columns[9] = "(hash(-range) % 100000)::INTEGER AS amount"
	return fmt.Sprintf("(SELECT %s FROM range(%d))", strings.Join(columns, ", "), rows)
}

// writeParquet uploads the file, and returns cells with its size and that of the two columns.
func (s *side) writeParquet(ctx context.Context, o options) ([]string, error) {
	out, err := s.duckDB(ctx, o, "COPY "+salesTable(o.parquetRows)+" TO "+parquetFile+
		"; SELECT sum(total_compressed_size) FROM parquet_metadata("+parquetFile+") WHERE path_in_schema IN ('shop', 'amount')")
	if err != nil {
		return nil, err
	}
	var columns float64
	if _, err := fmt.Sscan(out, &columns); err != nil {
		return nil, fmt.Errorf("size of the columns %q: %w", out, err)
	}
	file, err := newAWSClient(ctx, s).s3.HeadObject(ctx, &s3.HeadObjectInput{Bucket: new(bucket), Key: new(parquetKey)})
	if err != nil {
		return nil, err
	}
	return []string{megabytes(float64(*file.ContentLength)), megabytes(columns)}, calm(ctx, o.dir, []*side{s})
}

// queryParquet checks the query's answers, and returns cells with its median traffic and time.
func (s *side) queryParquet(ctx context.Context, o options) ([]string, error) {
	want, err := s.duckDB(ctx, o, fmt.Sprintf(parquetQuery, salesTable(o.parquetRows)))
	if err != nil {
		return nil, err
	}
	if err := s.network.limitBandwidth(ctx, parquetMegabits); err != nil {
		return nil, err
	}

	var traffic, times []float64
	for range o.rounds {
		before, beforeErr := s.network.traffic()
		began := time.Now()
		got, err := s.duckDB(ctx, o, fmt.Sprintf(parquetQuery, parquetFile))
		times = append(times, float64(time.Since(began)))
		after, afterErr := s.network.traffic()
		if err := errors.Join(err, beforeErr, afterErr); err != nil {
			return nil, err
		}
		if got != want {
			return nil, fmt.Errorf("query result: got %.100q, want %.100q", got, want)
		}
		traffic = append(traffic, float64(after-before))
	}
	return []string{megabytes(middle(traffic)), short(time.Duration(middle(times)))}, nil
}

// duckDB runs SQL in a new process, which has nothing cached, and returns the result as CSV.
func (s *side) duckDB(ctx context.Context, o options, sql string) (string, error) {
	setup := fmt.Sprintf("SET autoinstall_known_extensions = false; SET enable_progress_bar = false; LOAD httpfs; "+
		"SET s3_endpoint = '%s'; SET s3_use_ssl = false; SET s3_url_style = 'path'; "+
		"SET s3_region = '%s'; SET s3_access_key_id = '%s'; SET s3_secret_access_key = '%s'; ",
		s.client.Host, region, s.client.KeyID, s.client.Secret)
	cmd := exec.CommandContext(ctx, filepath.Join(o.peers, "duckdb"), "-bail", "-csv", "-noheader", "-c", setup+sql)
	cmd.Env = peerEnv(s, "HOME="+os.Getenv("HOME")) // its extensions are installed there
	cmd.Dir = s.dir
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("duckdb: %w", err)
	}
	return string(out), nil
}

func megabytes(bytes float64) string { return thousands(bytes/1e6) + " MB" }
