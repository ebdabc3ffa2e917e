// Test hook that delays responses by blocking their audit writes. Load it with `node --import`. It is active while a
// file named HOLD exists next to the node's configuration. It creates the file HELD when it blocks a response.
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
