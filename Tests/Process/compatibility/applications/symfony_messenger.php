<?php
// SPDX-License-Identifier: Apache-2.0
// Symfony Messenger: a message that is acknowledged, one that is rejected, and one for later, through a stream.
require 'Symfony/Component/Messenger/autoload.php';
require 'Symfony/Component/Messenger/Bridge/Redis/autoload.php';

use Symfony\Component\Messenger\Bridge\Redis\Transport\RedisTransportFactory;
use Symfony\Component\Messenger\{Envelope, Stamp\DelayStamp, Transport\Serialization\PhpSerializer};

class Order
{
    public function __construct(public int $number)
    {
    }
}

$transport = (new RedisTransportFactory())->createTransport(
    dirname(getenv('REDIS_URL')) . '/messages/shop/one?delete_after_ack=true',
    ['dbindex' => (int) basename(getenv('REDIS_URL'))], new PhpSerializer());
$transport->setup();
$transport->send(new Envelope(new Order(1)));
$transport->send(new Envelope(new Order(2)));
$transport->send(new Envelope(new Order(3), [new DelayStamp(1500)]));
$taken = [];
for ($end = microtime(true) + 10; count($taken) < 3 && microtime(true) < $end; usleep(50000)) {
    foreach ($transport->get() as $envelope) {
        $taken[] = $envelope->getMessage()->number;
        count($taken) == 2 ? $transport->reject($envelope) : $transport->ack($envelope);
    }
}
if ($taken !== [1, 2, 3]) {
    echo 'What came: ' . json_encode($taken) . "\n";
    exit(1);
}
