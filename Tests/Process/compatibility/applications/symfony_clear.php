<?php
// SPDX-License-Identifier: Apache-2.0
// Symfony Cache: clears one of two namespaces, for backlogs.py.
require 'Symfony/Component/Cache/autoload.php';
require 'Predis/autoload.php';

use Symfony\Component\Cache\Adapter\RedisAdapter;

$redis = RedisAdapter::createConnection(getenv('REDIS_URL'), ['class' => getenv('CLIENT')]);
if ($argv[1] === 'fill') {
    foreach (['page' => getenv('COUNT'), 'kept' => getenv('KEPT')] as $namespace => $count) {
        $cache = new RedisAdapter($redis, $namespace, 86400);
        foreach (array_chunk(range(1, (int) $count), 500) as $numbers) {
            foreach ($cache->getItems(array_map(fn ($n) => "item$n", $numbers)) as $key => $item) {
                $cache->saveDeferred($item->set("value of $key"));
            }
            $cache->commit() or throw new RuntimeException('commit() has failed');
        }
    }
} else {
    $cache = new RedisAdapter($redis, 'page');
    echo "clearing\n";
    $cache->clear() or throw new RuntimeException('clear() has failed');
}
