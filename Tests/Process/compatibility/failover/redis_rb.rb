# SPDX-License-Identifier: Apache-2.0
# redis-rb with Sentinel and default settings. See stock_clients.py for the protocol.
require "redis"

$stdout.sync = true
sentinels = ARGV.map { |port| { host: "127.0.0.1", port: port.to_i } }
writer = Redis.new(url: "redis://kvd", sentinels: sentinels, role: :master)
reader = Redis.new(url: "redis://kvd", sentinels: sentinels, role: :slave)
$stdin.each_line(chomp: true) do |value|
  writer.set("redis-rb", value)
  puts reader.get("redis-rb")
end
