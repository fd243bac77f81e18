// SPDX-License-Identifier: Apache-2.0
// node-redis: prints all keys, for backlogs.py. Version 4 keeps the cursor in a double.
const { createClient } = require("redis");

async function main() {
  const client = createClient({ url: process.env.REDIS_URL });
  await client.connect();
  const keys = new Set();
  for await (const key of client.scanIterator()) keys.add(key);
  console.log([...keys].join("\n"));
  await client.quit();
}

main();
