package allowance

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func TestRateFollowsTheLocalTimeOfDay(t *testing.T) {
	var l Line
	if err := json.Unmarshal([]byte(`{"timeZone":"Europe/Berlin","send":{"bitsPerSecond":5000000,"hours":[{"from":"01:00","to":"6","bitsPerSecond":40000000},{"from":"22:30","to":"01:00"}]}}`), &l); err != nil {
		t.Fatal(err)
	}
	if err := l.Validate(); err != nil {
		t.Fatal(err)
	}

	for at, want := range map[string]int64{ // UTC is one hour behind Berlin in winter, and two in summer
		"2027-01-15T12:00:00Z": 5e6, "2027-01-15T00:00:00Z": 40e6, "2027-01-15T05:00:00Z": 5e6, "2027-07-15T04:00:00Z": 5e6, "2027-07-15T03:59:00Z": 40e6,
		"2027-01-15T21:30:00Z": 0, "2027-01-15T23:59:00Z": 0,
	} {
		now, err := time.Parse(time.RFC3339, at)
		if err != nil {
			t.Fatal(err)
		}
		got := l.Send.at(l.clock(now))
		if want == 0 && got != nil || want != 0 && (got == nil || *got != want) {
			t.Errorf("%s: %v, want %d", at, got, want)
		}
	}

	retryAt, err := json.Marshal(l)
	if err != nil || !strings.Contains(string(retryAt), `{"from":"01:00","to":"06:00","bitsPerSecond":40000000}`) || strings.Contains(string(retryAt), "receive") {
		t.Errorf("got %s, %v; want the night's limit, and none for receiving", retryAt, err)
	}
}

func TestWhatIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		`{"timeZone":"Berlin"}`:                                                          "Europe/Berlin",
		`{"timeZone":"Local"}`:                                                           "Europe/Berlin",
		`{"send":{"bitsPerSecond":5}}`:                                                   "64000",
		`{"send":{"bitsPerSecond":-1}}`:                                                  "64000",
		`{"receive":{"bitsPerSecond":0}}`:                                                "all day",
		`{"send":{"hours":[{"from":"25","to":"1"}]}}`:                                    "06:00",
		`{"send":{"hours":[{"from":"1","to":"5"},{"from":"04:59","to":"06:00"}]}}`:       "two limits",
		`{"send":{"bitsPerSecond":0,"hours":[{"from":"1","to":"1","bitsPerSecond":0}]}}`: "all day",
	} {
		var l Line
		err := json.Unmarshal([]byte(text), &l)
		if err == nil {
			err = l.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
	if err := (Line{Send: Rate{BitsPerSecond: bits(5e6), Hours: []Hours{{From: 60, To: 120, BitsPerSecond: bits(0)}}}}).Validate(); err != nil {
		t.Errorf("nothing for an hour: %v", err)
	}
}

// TestTimeEstimateFollowsTheSchedule checks that time estimates take the scheduled limits into account.
func TestTimeEstimateFollowsTheSchedule(t *testing.T) {
	night := Line{Send: Rate{BitsPerSecond: bits(5e6), Hours: []Hours{{From: 60, To: 360, BitsPerSecond: bits(40e6)}}}}
	evening := time.Date(2027, 1, 15, 23, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		lines   []Line
		pace    float64
		d, want time.Duration
	}{
		{nil, 0, time.Hour, time.Hour},
		{[]Line{{Send: Rate{BitsPerSecond: bits(5e6)}}}, 5e6, time.Hour, time.Hour},
		{[]Line{night}, 5e6, time.Hour, time.Hour},
		{[]Line{night}, 5e6, 10 * time.Hour, 3 * time.Hour}, // the first hour at the night rate transfers as much as eight hours at the day rate
		{[]Line{night}, 5e6, 43 * time.Hour, 8 * time.Hour}, // the whole night, plus one hour
		{[]Line{{Send: Rate{Hours: []Hours{{From: 0, To: 60, BitsPerSecond: bits(0)}}}}}, 9e6, 2 * time.Hour, 3 * time.Hour},
		{[]Line{{Send: Rate{Hours: []Hours{{From: 0, To: 60, BitsPerSecond: bits(4e6)}}}}}, 8e6, 2 * time.Hour, 150 * time.Minute},
	} {
		if got := Left(c.d, c.pace, evening, c.lines).Round(time.Minute); got != c.want {
			t.Errorf("%v at %v: %v, want %v", c.d, c.pace, got, c.want)
		}
	}
}
