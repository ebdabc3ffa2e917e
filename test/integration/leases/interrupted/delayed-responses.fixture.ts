// Test hook, loaded with `node --import`. While a file named HOLD exists next to the node's configuration, response
// audit lines block, and so do the responses. The hook creates the file HELD when a response is blocked.
import { existsSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

const config = process.argv[process.argv.indexOf('--config') + 1] ?? '';
const [flag, heldMarker] = ['HOLD', 'HELD'].map((name) => join(dirname(config), name)) as [string, string];

const handle = await open('/dev/null');
const prototype: { write: (...args: readonly unknown[]) => Promise<unknown> } = Object.getPrototypeOf(handle);
await handle.close();
const { write } = prototype;
prototype.write = async function heldWrite(this: object, ...args: readonly unknown[]): Promise<unknown> {
  const [bytes] = args;
  if (bytes instanceof Buffer && existsSync(flag) && bytes.includes('"type":"response"')) {
    writeFileSync(heldMarker, '');
    while (existsSync(flag)) await pause(10);
  }
  return await Reflect.apply(write, this, args);
};
