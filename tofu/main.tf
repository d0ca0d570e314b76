# One NixOS host, brought to a system by deploy-ssh: docs/automation.md is the guide.

locals {
  # The node's entry. A field that is null is left out and inherits: from the operator's own
  # DEPLOY_SSH_NODES, if there is one.
  entry = { for field, value in {
    host    = var.host
    user    = var.user
    elevate = var.elevate
    key     = var.key
    hostKey = var.host_key
    options = var.options
  } : field => value if value != null }

  # OpenTofu decides what is tried again. With --retry-failed, a call for a new system could succeed without a deploy.
  flags = [for flag in var.flags : flag if split("=", flag)[0] != "--retry-failed"]
}

resource "terraform_data" "deploy" {
  # What a deploy depends on. While nothing of it changes there is no call, and a change
  # is shown in the plan. A deploy that failed leaves the resource tainted, so the next
  # apply tries again.
  triggers_replace = {
    toplevel = var.toplevel
    settings = local.entry
    goal     = var.goal
    triggers = var.triggers
  }

  provisioner "local-exec" {
    # No shell: the command is the last argument of the program.
    # It waits because a cloud provider returns a machine's address before its sshd listens.
    interpreter = concat([var.program, "apply", "--on", var.name, "--goal", var.goal, "--wait-for-host", var.wait], local.flags, ["--store-path"])
    command     = "${var.name}=${var.toplevel}"
    environment = {
      DEPLOY_SSH_OVERLAY = jsonencode({ nodes = { (var.name) = local.entry } })
      # After a failure, deploy-ssh advises this command instead of its own.
      DEPLOY_CALLER = "tofu apply"
      # The other commands that it advises start this program.
      DEPLOY_CALLER_PROGRAM = var.program
    }
  }
  # There is no provisioner for destroy: a host that is no longer managed goes on with
  # the system that it runs.
}
