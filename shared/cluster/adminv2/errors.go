package adminv2

// ErrorBody is what an operation that failed answers; Garage's shape.
type ErrorBody struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Region  string `json:"region"`
	Path    string `json:"path"`
}
