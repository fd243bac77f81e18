<?php
// SPDX-License-Identifier: Apache-2.0
// Laravel: a backlog for backlogs.py. The first pop moves all due jobs in one script.
foreach (['Redis', 'Queue', 'Container'] as $part) {
    require "Illuminate/$part/autoload.php";
}

use Illuminate\Container\Container;
use Illuminate\Queue\RedisQueue;
use Illuminate\Redis\RedisManager;

const PRODUCERS = 50;

class Record
{
    public function fire($job, array $data)
    {
        $ledger = fopen(getenv('LEDGER'), 'a');
        if (fstat($ledger)['size'] >= (int) getenv('GATE')) {
            flock($ledger, LOCK_SH);
        }
        fwrite($ledger, sprintf("%07d\n", $data['n']));
        fclose($ledger);
        $job->delete();
    }
}

function check(bool $holds, string $what)
{
    if (!$holds) {
        echo "$what\n";
        exit(1);
    }
}

function connect(): RedisQueue
{
    $redis = new RedisManager(null, 'phpredis', ['default' => [
        'host' => '127.0.0.1', 'port' => getenv('REDIS_PORT'), 'database' => basename(getenv('REDIS_URL'))]]);
    $queue = new RedisQueue($redis, 'default', 'default', retryAfter: 90, blockFor: 1);
    $queue->setContainer(new Container());
    return $queue;
}

function inProcesses(int $count, callable $body)
{
    for ($index = 0; $index < $count; $index++) {
        if (pcntl_fork() === 0) {
            $body(connect(), $index);
            exit(0);
        }
    }
    while (pcntl_wait($status) > 0) {
        check($status === 0, 'A process has failed');
    }
}

$count = (int) getenv('COUNT');
switch ($argv[1]) {
    case 'fill':
        $due = new DateTimeImmutable();
        inProcesses(PRODUCERS, function ($queue, $index) use ($count, $due) {
            for ($n = $index; $n < $count; $n += PRODUCERS) {
                // With the text, a job is about as large as a serialized job class.
                $data = ['n' => $n, 'text' => str_repeat('x', 300)];
                $n % 2 ? $queue->later($due, 'Record', $data) : $queue->push('Record', $data);
            }
        });
        check(connect()->size() === $count, 'Not all jobs are queued');
        check(connect()->getConnection()->zcard('queues:default:delayed') === $count / 2, 'Not half of them are delayed');
        break;
    case 'work':
        inProcesses((int) getenv('WORKERS'), function ($queue) {
            while (true) {
                $queue->pop()?->fire();
            }
        });
        break;
    case 'check':
        $queue = connect();
        for ($deadline = time() + 120; ($size = $queue->size()) !== 0; usleep(100_000)) {
            check(time() < $deadline, "$size jobs remain");
        }
}
