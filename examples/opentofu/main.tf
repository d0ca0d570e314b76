# Deploys the nodes of a flake: tofu init && tofu apply. The guide is docs/automation.md.

variable "flake" {
  description = "The flake that has the nodes."
  type        = string
  default     = "../nixos"
}

variable "hosts" {
  description = "Each node's address. In a real configuration, it comes from the resource that creates the machine."
  type        = map(string)
}

module "node" {
  source   = "../../tofu/flake"
  for_each = var.hosts

  flake = var.flake
  name  = each.key
  host  = each.value
}

output "toplevels" {
  value = { for name, node in module.node : name => node.toplevel }
}
