package adminv2

import (
	"time"
)

// TokenInfo describes an admin token. Tokens from the configuration have no id.
type TokenInfo struct {
	ID         *string    `json:"id"`
	Created    *time.Time `json:"created"`
	Name       string     `json:"name"`
	Expiration *time.Time `json:"expiration"`
	Expired    bool       `json:"expired"`
	Scope      []string   `json:"scope"`
}

// NewToken is the answer of CreateAdminToken.
type NewToken struct {
	TokenInfo
	// SecretToken is returned only when the token is created.
	SecretToken string `json:"secretToken"`
}

// TokenChange is the body of CreateAdminToken and UpdateAdminToken.
type TokenChange struct {
	Name         *string    `json:"name,omitempty"`
	Expiration   *time.Time `json:"expiration,omitempty"`
	NeverExpires bool       `json:"neverExpires,omitempty"`
	Scope        *[]string  `json:"scope,omitempty"`
}

// ConsoleLink is the answer of CreateConsoleLink.
type ConsoleLink struct {
	Path string `json:"path" jsonschema:"relative to the address of this API"`
}
