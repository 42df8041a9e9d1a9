package setting

import (
	"fmt"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
)

func TestValidLifecycle(t *testing.T) {
	many := func(n int, prefix string) (rules Lifecycle) {
		for i := range n {
			rules = append(rules, LifecycleRule{ID: fmt.Sprint("rule-", i), Enabled: true, Filter: Filter{Prefix: prefix}, AbortUploadsAfterDays: 7})
		}
		return rules
	}

	for name, rules := range map[string]Lifecycle{
		"none": nil, "as many as may be": many(maxLifecycleRules, "tenants/0123456789/"), "longest": {{ID: strings.Repeat("i", 255), Filter: Filter{Prefix: strings.Repeat("p", 1024)}, AbortUploadsAfterDays: 1}},
	} {
		if err := validLifecycle(rules); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	for name, rules := range map[string]Lifecycle{
		"one too many": many(maxLifecycleRules+1, ""), "long in all": many(maxLifecycleRules, strings.Repeat("<", 100)),
		"no id": {{AbortUploadsAfterDays: 1}}, "long id": {{ID: strings.Repeat("i", 256), AbortUploadsAfterDays: 1}},
		"long prefix": {{ID: "a", Filter: Filter{Prefix: strings.Repeat("p", 1025)}, AbortUploadsAfterDays: 1}},
		"same id":     {{ID: "a", AbortUploadsAfterDays: 1}, {ID: "a", AbortUploadsAfterDays: 2}},
		"no days":     {{ID: "a"}}, "negative days": {{ID: "a", AbortUploadsAfterDays: -1}}, "not UTF-8": {{ID: "a", Filter: Filter{Prefix: "\xff"}, AbortUploadsAfterDays: 1}},
	} {
		if err := validLifecycle(rules); !fault.Is(err, fault.Invalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
