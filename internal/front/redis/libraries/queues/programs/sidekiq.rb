# Sidekiq's producer and worker: see ../doc.go.
require "sidekiq"

class Print
  include Sidekiq::Worker

  def perform(name)
    $stdout.write("#{name}\n")
  end
end

Redis.silence_deprecations = true
$stdout.sync = true
Sidekiq.logger = Logger.new($stderr, level: :warn)
return if Sidekiq.server? # the worker loads this file for its class

role, ENV["REDIS_URL"], queue, jobs, lanes = ARGV
exec("sidekiq", "--require", File.expand_path(__FILE__), "--queue", queue, "--concurrency", "10") if role == "work"

Sidekiq.redis = { size: lanes.to_i }
threads = Array.new(lanes.to_i) do |lane|
  Thread.new do
    lane.step(jobs.to_i - 1, lanes.to_i) do |n|
      Print.set(queue: queue).perform_async("job-#{n}")
      $stdout.write("job-#{n}\n")
    rescue Redis::BaseError => e
      warn e.message
      sleep 0.1
      retry
    end
  end
end
threads.each(&:join)
