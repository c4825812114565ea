auto_auth {
  method "cert" {
    min_backoff = "1s"
    max_backoff = "2s"
    config      = { ca_cert = "ca.pem", client_cert = "brief/cert.pem", client_key = "brief/key.pem", reload = true }
  }
  sink "file" {
    config = { path = "agent-token" }
  }
}

template_config {
  static_secret_render_interval = "1s"
}

template {
  contents    = "{{ with secret \"secret/rendered\" }}{{ .Data.data.value }}{{ end }}"
  destination = "rendered"
}
