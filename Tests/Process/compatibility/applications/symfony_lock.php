<?php
// SPDX-License-Identifier: Apache-2.0
// Symfony Lock: one that is refused to others until it is released, and one that several may read under.
require 'Symfony/Component/Lock/autoload.php';

use Symfony\Component\Lock\{Key, LockFactory, Store\RedisStore};

function check(bool $holds, string $what)
{
    if (!$holds) {
        echo "$what\n";
        exit(1);
    }
}

$redis = new Redis();
$redis->connect('127.0.0.1', (int) getenv('REDIS_PORT'));
$redis->select((int) basename(getenv('REDIS_URL')));
$factory = new LockFactory(new RedisStore($redis));
[$one, $other] = [$factory->createLock('l', 30), $factory->createLock('l', 30)];
check($one->acquire(), 'The lock is refused');
check(!$other->acquire(), 'Two hold one lock');
$one->refresh(60);
check($one->getRemainingLifetime() > 30, 'The lock was not extended');
$one->release();
check($other->acquireRead() && $one->acquireRead(), 'Two may not read at once');
check(!$factory->createLock('l', 30)->acquire(), 'One may write while others read');
$one->release();
check($other->acquire(), 'The last reader may not write');
$other->release();
