hosts = {
  db  = "10.0.0.2"
  web = "web.example.org"
}
