package policy

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

var (
	// awsFeatureAction matches, in lower case, the actions of S3 features that Hangar lacks.
	awsFeatureAction = regexp.MustCompile(`^s3:(describe|.*(accesspoint|accessgrant|storagelens|accountpublicaccessblock|job))`)
	serviceAction    = regexp.MustCompile(`^([a-z0-9-]+):.`)
)

// deniableServices are the only other services whose actions are dropped from a Deny. Any other prefix
// may be a misspelling of one of Hangar's, and dropping it would weaken the denial.
var deniableServices = []string{"iam", "s3-object-lambda", "s3-outposts", "s3express", "s3tables"}

// isAWSOnly reports whether no request to Hangar can match an action that exists in AWS. A misspelled
// action of S3 or K2V does not count.
func isAWSOnly(action string, inAllow bool) bool {
	lower := strings.ToLower(action)
	service := serviceAction.FindStringSubmatch(lower)
	if service == nil || outsideS3(lower) {
		return false
	}

	switch service[1] {
	case "k2v":
		return false
	case "s3":
		var known actionSet
		return awsFeatureAction.MatchString(lower) && !known.addNamed(action, true)
	}
	return inAllow || slices.Contains(deniableServices, service[1])
}

// WithoutAWSOnlyActions returns a user's policy without the actions of other AWS services and of S3
// features that Hangar lacks, which OfMinIO refuses. An Allow statement for S3 also loses its kms:
// actions, which S3 requests do not need here, and the resources of other services.
func WithoutAWSOnlyActions(text []byte) ([]byte, error) {
	return joinWithPrincipals([][]byte{text}, func(s map[string]json.RawMessage) (bool, error) {
		if s["Action"] == nil {
			return true, nil
		}
		actions, err := parseStrings(s["Action"], false)
		if err != nil {
			return false, err
		}

		allows := string(s["Effect"]) == `"Allow"`
		actions = slices.DeleteFunc(actions, func(action string) bool { return isAWSOnly(action, allows) })
		allowsS3 := allows && slices.ContainsFunc(actions, hasPrefixFold("s3:"))
		if allowsS3 {
			actions = slices.DeleteFunc(actions, hasPrefixFold("kms:"))
		}
		s["Action"], err = json.Marshal(actions)
		if err != nil || !allowsS3 || s["Resource"] == nil {
			return len(actions) > 0, err
		}

		resources, err := parseStrings(s["Resource"], false)
		if err == nil && slices.ContainsFunc(resources, hasPrefixFold("arn:aws:s3:::")) {
			s["Resource"], err = json.Marshal(slices.DeleteFunc(resources, isOtherServiceARN))
		}
		return true, err
	})
}

func isOtherServiceARN(resource string) bool {
	return strings.HasPrefix(resource, "arn:aws:") && !hasPrefixFold("arn:aws:s3:")(resource)
}

func hasPrefixFold(prefix string) func(string) bool {
	return func(s string) bool { return strings.HasPrefix(strings.ToLower(s), prefix) }
}
