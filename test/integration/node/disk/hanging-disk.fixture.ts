// Simulates a stalled disk when loaded with `node --import`. While a file named HANG exists next to the node's
// configuration, writes to the Raft log's metadata file block, which also blocks votes and later log writes.
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

const config = process.argv[process.argv.indexOf('--config') + 1] ?? '';
const flag = join(dirname(config), 'HANG');
/** Size of one record in the Raft log's metadata file. Writes to that file are recognized by this length. */
const slotBytes = 40;

const handle = await open('/dev/null');
const prototype: { write: (...args: readonly unknown[]) => Promise<unknown> } = Object.getPrototypeOf(handle);
await handle.close();
const { write } = prototype;
prototype.write = async function hangingWrite(this: object, ...args: readonly unknown[]): Promise<unknown> {
  const [bytes] = args;
  if (bytes instanceof Uint8Array && bytes.length === slotBytes) while (existsSync(flag)) await pause(10);
  return await Reflect.apply(write, this, args);
};
