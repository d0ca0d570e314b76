# As in the guide, but with a stand-in for the cloud's machine. Its output is unknown until it is created.

variable "flake" {
  type    = string
  default = ".."
}

variable "address" {
  type    = string
  default = "192.0.2.1"
}

resource "terraform_data" "machine" {
  input = { host = "n1", address = var.address }
}

resource "local_file" "values" {
  filename        = "../tofu.json"
  content         = jsonencode({ address = terraform_data.machine.output.address })
  file_permission = "0644"
}

module "n1" {
  source     = "git::file:///root/project//tofu/flake"
  depends_on = [local_file.values]

  flake = var.flake
  name  = "n1"
  host  = terraform_data.machine.output.host
  flags = ["--settle-time", "0", "--build-host", ""]
}
