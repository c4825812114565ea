// Package ui is the web page of `hexrd ui`: it shows a cluster, its accesses and its secrets in a
// browser on the same machine. It only calls the public API, with the rights of whoever runs it.
//
// Pages are Go templates that the server fills in. Those that are live ask for their changing part
// again every few seconds, which htmx does. It changes only what is new in them, so that the focus, a
// selection and a click under way stay.
//
// Every form ends in a redirect, acts once, and leaves an outcome that the next page shows once. See forms.go.
package ui
