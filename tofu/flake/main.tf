# Deploys one node of a flake. The guide is docs/automation.md.

locals {
  # The inputs that override the node map.
  settings = { for field, value in {
    host    = var.host
    user    = var.user
    elevate = var.elevate
    key     = var.key
    hostKey = var.host_key
    options = var.options
  } : field => value if value != null }

  # The provider drops empty arguments, so --build-host "" becomes --build-host=.
  # With --retry-failed, a call could succeed without a deploy.
  flags = [
    for i, flag in var.flags : try(var.flags[i + 1], null) == "" ? "${flag}=" : flag
    if flag != "" && split("=", flag)[0] != "--retry-failed"
  ]

  arguments = concat(["--flake=${var.flake}", "--on=${var.name}", "--goal=${var.goal}"], local.flags)
  command   = concat([var.program, "apply", "--fingerprint=${local.node.whole}", "--wait-for-host=${var.wait}"], local.arguments)

  # The empty values are for tofu destroy, which goes on without a node.
  node = merge({ toplevel = "", specialisation = "", profiles = "", steps = "", secrets = "", whole = "" }, data.external.node.result)
}

# Only evaluates the node. This must not depend on local.settings, which are unknown until the machine exists.
data "external" "node" {
  program = concat(["sh", "${path.module}/catch.sh", var.program, "apply", "--fingerprint=print"], local.arguments)
}

# A failed deploy leaves this resource tainted, so the next apply tries again. Destroying it leaves the host as it is.
resource "terraform_data" "deploy" {
  triggers_replace = {
    toplevel       = local.node.toplevel
    specialisation = local.node.specialisation
    profiles       = local.node.profiles
    steps          = local.node.steps
    secrets        = local.node.secrets
    name           = var.name
    settings       = local.settings
    goal           = var.goal
    triggers       = var.triggers
  }

  # An error in the data source would stop tofu destroy too, where a failed condition is only a warning. As a postcondition
  # there, it would put off the evaluation whenever a resource behind the module's name or for_each has a change.
  lifecycle {
    precondition {
      condition     = !contains(keys(local.node), "error")
      error_message = "deploy-ssh can't plan the node ${var.name}:\n\n${try(base64decode(local.node.error), "its error is not valid UTF-8")}"
    }
  }

  provisioner "local-exec" {
    # No shell is involved: OpenTofu appends the command to the interpreter's arguments.
    interpreter = slice(local.command, 0, length(local.command) - 1)
    command     = local.command[length(local.command) - 1]
    environment = {
      DEPLOY_SSH_OVERLAY    = jsonencode({ nodes = { (var.name) = local.settings } })
      DEPLOY_CALLER         = "tofu apply"
      DEPLOY_CALLER_PROGRAM = var.program
    }
  }
}
