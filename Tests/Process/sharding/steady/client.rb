# SPDX-License-Identifier: Apache-2.0
# Uses the cluster client with default settings until standard input ends, and prints its errors.
require "json"
require "redis"

client = Redis.new(cluster: ARGV.map { |port| "redis://127.0.0.1:#{port}" })
$stdout.sync = true
puts "ready"
rounds, errors = 0, Hash.new(0)
until IO.select([$stdin], nil, nil, 0.002)
  rounds += 1
  begin
    client.set("ruby:#{rounds % 500}", rounds)
    errors["a wrong value"] += 1 if client.get("ruby:#{rounds % 500}").to_i != rounds
  rescue StandardError => error
    errors["#{error.class}: #{error.message.gsub(/[0-9]+/, "N")[0, 100]}"] += 1
  end
end
puts JSON.generate(rounds: rounds, errors: errors)
