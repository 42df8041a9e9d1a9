// Package adminv2 defines the JSON bodies of the Admin API, which is version 2 of Garage's API with
// Hangar's extensions. The admin service, the command line and any other Go client of the API can
// use these types.
package adminv2

// ErrorBody is the response of a failed operation, in Garage's format.
type ErrorBody struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Region  string `json:"region"`
	Path    string `json:"path"`
}
