package console

import (
	"fmt"
	"html"
)

// SignInFailure returns the page that the provider's callback shows for a failed sign-in.
func SignInFailure(message string) string {
	return fmt.Sprintf(`<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Not signed in · Hangar</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="console/style.css">
<main class="sign-in">
<h1 class="brand">Hangar</h1>
<div class="card">
<h2>You are not signed in</h2>
<p class="wrap" role="alert">%s</p>
<div class="row">
<a class="button first" href="console/">Try again</a>
<a class="button" href="console/provider-logout">Sign out to use another account</a>
</div>
</div>
</main>
</html>
`, html.EscapeString(message))
}
