<?php
// SPDX-License-Identifier: Apache-2.0
// Laravel: cached values, a lock, a limit, and a queue whose jobs are done, tried again, or left for later.
foreach (['Redis', 'Cache', 'Queue', 'Container'] as $part) {
    require "Illuminate/$part/autoload.php";
}

use Illuminate\Cache\{RateLimiter, RedisStore, Repository};
use Illuminate\Container\Container;
use Illuminate\Queue\RedisQueue;
use Illuminate\Redis\RedisManager;

function check(bool $holds, string $what)
{
    if (!$holds) {
        echo "$what\n";
        exit(1);
    }
}

$redis = new RedisManager(null, 'phpredis', ['default' => [
        'host' => '127.0.0.1', 'port' => getenv('REDIS_PORT'), 'database' => basename(getenv('REDIS_URL'))]]);
$store = new RedisStore($redis, 'laravel:');
$cache = new Repository($store);
$cache->put('a', 1, 30);
check($cache->increment('a') == 2 && $cache->get('a') == 2, 'A value was not counted up');
check($cache->add('b', ['x'], 30) && !$cache->add('b', 0, 30), 'A value was added twice');
$cache->putMany(['c' => 1, 'd' => 2], 30);
check($cache->many(['b', 'c', 'd']) == ['b' => ['x'], 'c' => 1, 'd' => 2], 'Values are missing');
$cache->tags(['t'])->put('e', 5, 30);
$cache->tags(['t'])->flush();
check($cache->tags(['t'])->get('e') === null, 'A tag was not flushed');
$lock = $store->lock('l', 30);
check($lock->get() && !$store->lock('l', 30)->get() && $lock->release(), 'A lock does not lock');
$limiter = new RateLimiter($cache);
check($limiter->attempt('f', 1, fn () => true) && !$limiter->attempt('f', 1, fn () => true), 'A limit does not limit');

$queue = new RedisQueue($redis, 'default', 'default', 60, 1);
$queue->setContainer(new Container());
$queue->push('Job', ['n' => 1]);
$queue->later(2, 'Job', ['n' => 2]);
check($queue->size() == 2, 'Two jobs are ' . $queue->size());
$done = [];
for ($end = microtime(true) + 15; count($done) < 3 && microtime(true) < $end;) {
    if ($job = $queue->pop()) {
        $done[] = $job->payload()['data']['n'] . '.' . $job->attempts();
        count($done) == 1 ? $job->release() : $job->delete();
    }
}
check($done == ['1.1', '1.2', '2.1'] && $queue->size() == 0, 'Jobs done: ' . json_encode($done));
$cache->clear();
