# expressions.json holds the values that OpenTofu computes. To record them, copy this file to an empty folder as
# main.tf and run: echo 'jsonencode(local.cases)' | tofu console
variable "typed" {
  type    = map(object({ hops = optional(number, 2), tags = optional(set(string), ["b", "a", "b"]), key = optional(string) }))
  default = { x = {}, y = { hops = "3", key = 7 } }
}

locals {
  sites = [{ name = "é", ports = [1, 2] }, { name = "b", ports = [3] }]
  key   = "k"
  cases = {
    typed       = var.typed
    arithmetic  = [1 + 2 * 3, (1 + 2) * 3, 7 / 2, -7 % 3, 10 - 2 - 3, "2" + 1, 1.50]
    logic       = [!true || 1 < 2 && 2 >= 3, 1 == "1", [1] == [1], null != "", true == 1]
    conditional = [true ? 1 : false ? 2 : 3, false ? 1 : false ? 2 : 3, (true ? false : true) ? 1 : 2, true ? false ? 1 : 2 : 3]
    splat       = [local.sites[*].ports[0], local.sites.*.ports[0], local.sites.0.name, local.key[*], (local.sites[*].name)[1]]
    loops       = [[for i, s in local.sites : "${i}${s.name}" if i >= 0], { for p in [1, 2, 3] : p % 2 => p... }]
    order       = [[for k, v in { b = 1, a = 2 } : k], [for k, v in toset(["z", "y"]) : "${k}${v}"]]
    keys = {
      plain       = local.key
      (local.key) = 1 # comment
      "${local.key}2" : 2
      with-dash = 3
    }
    escapes    = ["a\n\"\\.\u00e9", "$${a} %%{b} $ % ^x$", " padded ", " ", "", "# not // a /* comment */"]
    directives = ["%{for s in local.sites}${s.name}, %{endfor}", "a %{~if false} b %{else~} c %{endif}", "${1}", " ${true}"]
    heredoc    = <<END
  # ${local.key} \n "x"
%{for s in local.sites~}
    ${s.name}
%{endfor~}

END
    indented   = <<-END
      a
        b ${local.key}

      %{if true}c%{endif}
      END
    stripped   = <<-END
      a
      %{~for s in local.sites~}
        - ${s.name}
      %{~endfor~}
    END
    attempts   = [try(local.sites[5], "x"), can(local.sites[0].other), try(regex("z", "a"), 1), can(tonumber("1"))]
    lists      = [concat([1], [2]), flatten([[1, [2]], []]), distinct([2, 1, 2]), compact(["", "a", null]), element([1, 2], 3)]
    more_lists = [slice([1, 2, 3], 1, 2), reverse([1, 2]), sort(["b", "a"]), range(3), range(3, 1), range(1, 6, 2), chunklist([1, 2, 3], 2)]
    search     = [index(["a", "b"], "b"), contains([1], 1), one([]), coalesce("", null, "a"), coalescelist([], [1]), length("abc")]
    maps       = [merge([{ a = 1 }, null, { a = 2, b = 1 }]...), lookup({ a = 1 }, "b", null), keys({ b = 1, a = 2 }), values({ b = 1, a = 2 })]
    more_maps  = [zipmap(["a"], [1]), transpose({ a = ["x"], b = ["x", "y"] })]
    sets       = [setproduct(["a", "b"], [1, 2]), setunion(["b"], ["a"]), setsubtract(["a", "b"], ["a"]), setintersection(["a", "b"], ["b"])]
    numbers    = [min(2, 1), max([1, 2]...), abs(-1), ceil(1.2), floor(1.8), sum([1, 2]), pow(2, 3), parseint("ff", 16), alltrue([]), anytrue([])]
    formats    = [format("%s-%03d %q %% %[1]v|%-3s|", "a", 7, "q"), formatlist("%s:%d", ["a", "b"], 1), join(",", ["a", 1]), split(",", "a,,b")]
    strings    = [lower("A"), upper("a"), title("a b-c"), substr("hello", -3, 2), trim("xax", "x"), trimprefix("ab", "a"), trimsuffix("ab", "b")]
    spaces     = [trimspace(" a\n"), chomp("a\n"), indent(2, "a\nb"), basename("a/b"), dirname("a/b"), startswith("ab", "a"), strcontains("ab", "c")]
    patterns   = [replace("a.b.", ".", "\\."), replace("/", "/", "%2f"), replace("ab", "/(a)(b)/", "$2$${1}"), regex("(\\w+):(\\d+)", "h:1"), regexall("a", "aa")]
    encodings  = [jsonencode({ b = [1, null, true], a = "<é>" }), jsondecode("{\"a\": [1]}"), base64decode("YQ=="), base64encode("a"), urlencode("a /")]
    yaml       = [yamldecode("---\n- a: 1\n  b: 'true'\n- [true, ~, yes, off]")]
  }
}
