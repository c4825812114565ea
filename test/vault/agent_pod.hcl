auto_auth {
  method "kubernetes" {
    config = { role = "any", token_path = "token" }
  }
}

template_config {
  static_secret_render_interval = "1s"
}

template {
  contents    = "{{ with secret \"secrets/variables/color\" }}{{ .Data.data.value }}{{ end }}"
  destination = "color"
}
