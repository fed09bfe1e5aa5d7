terraform {
  required_providers {
    rabbitmq = { source = "cyrilgdn/rabbitmq" }
  }
}

variable "west_keys" {
  type    = set(string)
  default = ["#"]
}

provider "rabbitmq" {
  alias    = "east"
  endpoint = "https://east.example:15671"
}

provider "rabbitmq" {
  alias    = "west"
  endpoint = "https://west.example:15671"
}

module "east" {
  source    = "./site"
  providers = { rabbitmq = rabbitmq.east }
  peer      = "west.example"
  keys      = ["east.#"]
}

module "west" {
  source    = "./site"
  providers = { rabbitmq = rabbitmq.west }
  peer      = "east.example"
  keys      = var.west_keys
}
