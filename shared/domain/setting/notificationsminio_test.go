package setting

import (
	"testing"
)

func TestOnlyMinIOsFormHasItsFiltersAndEvents(t *testing.T) {
	for _, c := range []struct {
		prefix, suffix, event, key string
		minio, amazon              bool
	}{
		{"users/*/in/", "", "s3:ObjectCreated:Put", "users/7/in/a", true, false},
		{"users/*/in/", "", "s3:ObjectCreated:Put", "users/7/out/a", false, false},
		{"", "*.go", "s3:ObjectCreated:Put", "src/a.go", true, false},
		{"ab", "ba", "s3:ObjectCreated:Put", "aba", false, true},
		{"", "", "s3:ObjectTagging:Put", "a", true, false},
		{"", "", RetentionEvent, "a", true, false},
		{"", "", "s3:LifecycleExpiration:Delete", "a", true, false},
	} {
		for arn, want := range map[string]bool{"arn:minio:sqs::x:webhook": c.minio, "arn:hangar:sqs::x:webhook": c.amazon} {
			n := Notification{ARN: arn, Events: []string{"s3:ObjectCreated:*", "s3:ObjectRemoved:*"}, Prefix: c.prefix, Suffix: c.suffix}
			if n.Tells(c.event, c.key) != want {
				t.Errorf("%s, %+v: want %t", arn, c, want)
			}
		}
	}

	own := Notifications{{ID: "1", ARN: "arn:minio:sqs::x:webhook", Events: []string{RetentionEvent}}}
	if err := validNotifications(own); err != nil {
		t.Errorf("an event of MinIO: %v", err)
	}

	own[0].ARN = "arn:hangar:sqs::x:webhook"
	if validNotifications(own) == nil {
		t.Error("Amazon's form takes an event of MinIO")
	}
}
