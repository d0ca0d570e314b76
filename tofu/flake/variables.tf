variable "flake" {
  description = "The flake's path or URL, such as \"..\" or \"..#staging\", or the path of a hive.nix. The word after # is a node map's output, or the node's name. Paths start in the folder where OpenTofu runs."
  type        = string
  nullable    = false
}

variable "name" {
  description = "The node's name in the flake's node map, colmena hive or nixosConfigurations."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$", var.name))
    error_message = "A node's name has letters, digits, _, - and dots, begins with a letter or digit, and has at most 63 characters."
  }
}

variable "host" {
  description = "The address, host name or ssh alias to connect to, instead of the map's."
  type        = string
  default     = null

  # Providers return "" for an address that a machine doesn't have, and the map's address may be another machine's.
  validation {
    condition     = var.host != ""
    error_message = "The host is empty. Give an address, or leave host out to use the node map's."
  }
}

variable "user" {
  description = "The login user, instead of the map's."
  type        = string
  default     = null
}

variable "elevate" {
  description = "How the login user becomes root, instead of the map's setting: sudo, doas, su or run0. For a password, set DEPLOY_SSH_PASSWORD_COMMAND."
  type        = string
  default     = null
}

variable "key" {
  description = "The path of the private key file, instead of the map's. Never pass the key itself, which would end up in the state."
  type        = string
  default     = null
}

variable "host_key" {
  description = "The host's public keys, one on each line, instead of the map's. Without any, the first key is trusted and saved."
  type        = string
  default     = null
}

variable "options" {
  description = "Options of ssh_config, such as [\"Port=2222\"], instead of the map's."
  type        = list(string)
  default     = null
}

variable "goal" {
  description = "How far to go: switch, boot, test, push or dry-activate."
  type        = string
  default     = "switch"
  nullable    = false
}

variable "wait" {
  description = "How long a new machine gets to accept a login and finish cloud-init, such as 90s or 10m; 0 doesn't wait. Changing it doesn't cause a deploy."
  type        = string
  default     = "5m"
  nullable    = false

  validation {
    condition     = can(regex("^(0|([0-9]+(\\.[0-9]+)?(ms|s|m|h))+)$", var.wait))
    error_message = "Expected a duration with its unit, such as 90s or 10m, or 0."
  }
}

variable "triggers" {
  description = "Other values whose change causes a deploy, such as the machine's id or the version of a secret."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "flags" {
  description = "More flags for deploy-ssh apply, such as [\"--reboot=needed\"]. They are saved in the state, and cause a deploy only if they change what is deployed."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = !can(regex(" --skip-offline(=[1tT]| )", " ${join(" ", var.flags)} "))
    error_message = "With --skip-offline a call can succeed without a deploy, and OpenTofu would never try again."
  }

  validation {
    condition     = !can(regex(" --ask(=[1tT]| )", " ${join(" ", var.flags)} "))
    error_message = "A deploy can't ask under OpenTofu, which has already asked. Remove --ask."
  }
}

variable "program" {
  description = "The deploy-ssh program, as a path or as a name on the PATH."
  type        = string
  default     = "deploy-ssh"
  nullable    = false
}
