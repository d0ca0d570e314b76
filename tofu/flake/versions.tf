terraform {
  # The first version with terraform_data.
  required_version = ">= 1.4.0"

  required_providers {
    external = {
      source  = "hashicorp/external"
      version = ">= 2.2.0"
    }
  }
}
