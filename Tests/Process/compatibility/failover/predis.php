<?php
// SPDX-License-Identifier: Apache-2.0
// Predis with Sentinel replication and default settings. See stock_clients.py for the protocol.
require 'Predis/Autoloader.php';
Predis\Autoloader::register();

$sentinels = array_map(fn ($port) => "tcp://127.0.0.1:$port", array_slice($argv, 1));
$options = ['replication' => 'sentinel', 'service' => 'kvd'];
// A client that has not written reads from a replica.
$writer = new Predis\Client($sentinels, $options);
$reader = new Predis\Client($sentinels, $options);
while ($value = trim(fgets(STDIN))) {
    $writer->set('predis', $value);
    echo $reader->get('predis'), "\n";
}
