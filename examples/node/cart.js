// Adds items to a shopping cart and prints it: node cart.js CUSTOMER [ITEM...]
import { readFileSync } from 'node:fs';
import { Client } from './client.js';

async function addToCart(client, customer, added) {
  const { values, context } = await client.get('carts', customer);
  // After concurrent writes there are several carts. Their union loses no item.
  const items = [...new Set([...values.flatMap((value) => JSON.parse(value)), ...added])].sort();
  // The context makes this write replace the carts that were read, and no others.
  await client.put('carts', customer, JSON.stringify(items), context);
  return items;
}

const [customer, ...added] = process.argv.slice(2);
const { RINGCTL_ADDR = '127.0.0.1:7600', RINGCTL_TLS_CA, RINGCTL_USER, RINGCTL_PASSWORD } = process.env;
let client;
try {
  if (!customer) throw new Error('usage: node cart.js CUSTOMER [ITEM...]');
  client = await Client.connect({
    seeds: RINGCTL_ADDR.split(',').map((address) => address.trim()),
    ca: RINGCTL_TLS_CA && readFileSync(RINGCTL_TLS_CA),
    user: RINGCTL_USER,
    password: RINGCTL_PASSWORD,
  });
  console.log(JSON.stringify(await addToCart(client, customer, added)));
} catch (error) {
  console.error(`cart: ${error.message}`);
  process.exitCode = 1;
} finally {
  client?.close();
}
