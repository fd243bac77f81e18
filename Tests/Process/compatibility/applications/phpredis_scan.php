<?php
// SPDX-License-Identifier: Apache-2.0
// phpredis: prints all keys, for backlogs.py. Version 5 keeps the cursor in a signed integer.
$redis = new Redis();
$redis->connect('127.0.0.1', (int) getenv('REDIS_PORT'));
$redis->select((int) basename(getenv('REDIS_URL')));
[$cursor, $calls, $keys] = [null, 0, []];
do {
    if (++$calls > 10 * (int) getenv('COUNT')) {
        throw new RuntimeException("SCAN does not end: the cursor is $cursor");
    }
    array_push($keys, ...($redis->scan($cursor) ?: []));
} while ($cursor);
echo implode("\n", $keys), "\n";
