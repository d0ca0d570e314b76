output "toplevel" {
  description = "The store path of the node's NixOS system, or \"\" if it has none. Whatever uses this output waits for the deploy."
  value       = local.node.toplevel
  depends_on  = [terraform_data.deploy]
}
