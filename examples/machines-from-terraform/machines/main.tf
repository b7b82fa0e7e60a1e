# This stands in for the configuration that declares your machines, such as an aws_instance with for_each. Copy only the
# output, and take the addresses from your own resource, as in machine.private_ip.
resource "terraform_data" "database" {
  for_each = { 1 = "10.0.0.1", 2 = "10.0.0.2", 3 = "10.0.0.3" }
  input    = each.value
}

# Each key is the id of a server, from 1 to 9, and must stay with its machine. The indexes of a list would shift when you
# remove a machine.
output "database_machines" {
  value = { for id, machine in terraform_data.database : id => machine.output }
}
