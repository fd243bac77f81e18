# SPDX-License-Identifier: Apache-2.0
# Sidekiq: a backlog for backlogs.py. The workers load this file too.
require 'sidekiq'
require 'sidekiq/api'

COUNT = Integer(ENV['COUNT'])
PROCESSES = 3

Redis.silence_deprecations = true
Sidekiq.logger.level = Logger::WARN
Sidekiq.options[:poll_interval_average] = 1

class Record
  include Sidekiq::Worker

  def perform(number)
    # The pool connects on demand. Holding a connection makes it open one for each thread.
    Sidekiq.redis do |redis|
      redis.ping unless redis.connected?
      record(number)
    end
  end

  def record(number)
    File.open(ENV['LEDGER'], 'a') do |ledger|
      ledger.flock(File::LOCK_SH) if ledger.size >= Integer(ENV['GATE'])
      ledger.syswrite(format("%07d\n", number))
    end
  end
end

def expect_sizes(wanted)
  stats = Sidekiq::Stats.new
  sizes = [stats.enqueued, stats.scheduled_size, stats.retry_size, stats.dead_size]
  abort "Enqueued, scheduled, retried and dead jobs: #{sizes}" unless sizes == wanted
end

return if Sidekiq.server?

case ARGV[0]
when 'fill'
  due = Time.now.to_f
  COUNT.times.each_slice(2000) do |numbers|
    delayed, ready = numbers.partition(&:odd?)
    Sidekiq::Client.push_bulk('class' => Record, 'args' => ready.zip)
    Sidekiq::Client.push_bulk('class' => Record, 'args' => delayed.zip, 'at' => due)
  end
  expect_sizes([COUNT / 2, COUNT / 2, 0, 0])
when 'work'
  threads = Integer(ENV['WORKERS']) / PROCESSES
  PROCESSES.times { spawn('sidekiq', '-r', __FILE__, '-c', threads.to_s) }
  Process.wait
  abort 'A worker has stopped'
when 'check'
  # Workers report their counts with each heartbeat.
  deadline = Time.now + 120
  until (processed = Sidekiq::Stats.new.processed) == COUNT
    abort "Sidekiq counts #{processed} processed jobs" if Time.now > deadline
    sleep 0.1
  end
  expect_sizes([0, 0, 0, 0])
end
