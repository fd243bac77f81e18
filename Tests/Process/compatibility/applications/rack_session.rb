# SPDX-License-Identifier: Apache-2.0
# redis-rack: a session of a Rack site counts visits until it is dropped.
require 'rack'
require 'rack/mock'
require 'redis-rack'

site = lambda do |env|
  session = env['rack.session']
  session['n'] = (session['n'] || 0) + 1
  session.options[:drop] = true if env['PATH_INFO'] == '/out'
  [200, {}, [session['n'].to_s]]
end
browser = Rack::MockRequest.new(
  Rack::Session::Redis.new(site, redis_server: "#{ENV['REDIS_URL']}/rack:session", expire_after: 60))
first = browser.get('/')
cookie = first['Set-Cookie'].split(';').first
visits = [first.body] + %w[/ /out /].map { |path| browser.get(path, 'HTTP_COOKIE' => cookie).body }
abort "The visits were counted as #{visits}" unless visits == %w[1 2 3 1]
