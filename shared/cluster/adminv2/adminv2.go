// Package adminv2 has the JSON bodies of the Admin API: those of Garage's version 2,
// with extensions. The admin service answers with these types, the command line reads
// them, and so can any Go program that calls the API.
package adminv2
