// Loaded into a node by `node --import`, for a test only: while the file HOLD lies beside the node's configuration, no answer's audit line is
// written, and so nothing that was decided is told. HELD appears once one waits.
import { existsSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

const config = process.argv[process.argv.indexOf('--config') + 1] ?? '';
const [flag, sign] = ['HOLD', 'HELD'].map((name) => join(dirname(config), name)) as [string, string];

const handle = await open('/dev/null');
const prototype: { write: (...args: readonly unknown[]) => Promise<unknown> } = Object.getPrototypeOf(handle);
await handle.close();
const { write } = prototype;
prototype.write = async function heldWrite(this: object, ...args: readonly unknown[]): Promise<unknown> {
  const [bytes] = args;
  if (bytes instanceof Buffer && existsSync(flag) && bytes.includes('"type":"response"')) {
    writeFileSync(sign, '');
    while (existsSync(flag)) await pause(10);
  }
  return await Reflect.apply(write, this, args);
};
