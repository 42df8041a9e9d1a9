package policy

import (
	"encoding/json"
	"regexp"
	"strings"
)

// awsFeatureAction matches, in lower case, the actions of S3 features that Hangar lacks.
var awsFeatureAction = regexp.MustCompile(`^s3:(describe|.*(accesspoint|accessgrant|storagelens|accountpublicaccessblock|job))`)

// isAWSOnlyAction reports whether an action belongs to another service, or to a feature of S3 that
// Hangar lacks. A misspelled action of S3 does not count.
func isAWSOnlyAction(action string) bool {
	var known actionSet
	return isOtherServiceAction(action) || awsFeatureAction.MatchString(strings.ToLower(action)) && !known.addNamed(action, true)
}

// AdaptFromAWS returns a text that OfMinIO accepts, in every release. A valid policy is returned
// unchanged. Another one loses the actions and resources of its Allow statements that only AWS has,
// and dropped names them.
func AdaptFromAWS(text []byte) (adapted []byte, dropped []string, err error) {
	if _, err := OfMinIO(text); err == nil {
		return text, nil, nil
	}

	reduced, dropped := reduceAllows(Respell(text), isAWSOnlyAction)
	if _, err := OfMinIO(reduced); err != nil {
		return nil, nil, err
	}

	// People read and edit the result, so the placeholders go.
	adapted, err = joinWithPrincipals([][]byte{reduced}, func(s map[string]json.RawMessage) (bool, error) {
		return string(s["Resource"]) != noResource, nil
	})
	return adapted, dropped, err
}
