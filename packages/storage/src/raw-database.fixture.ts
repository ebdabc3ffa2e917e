import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { StateDatabase } from './state-database.ts';

/** Access to the stored records, without encryption or a digest. */
export interface RawDatabase {
  readonly get: (key: string) => Uint8Array | undefined;
  readonly put: (key: string, value: Uint8Array) => Promise<void>;
  readonly del: (key: string) => Promise<void>;
}

/** Modifies the database of a closed state directly. */
export async function withRawDatabase(directory: string, use: (database: RawDatabase) => Promise<void>): Promise<void> {
  const database = new StateDatabase(join(directory, readFileSync(join(directory, 'current'), 'utf8').trim()));
  await use({
    get: (key) => database.get(key),
    put: (key, value) => database.write([[key, value]]),
    del: (key) => database.write([[key, undefined]]),
  });
  await database.close();
}

/** Returns the path of the last file in a database's directory whose name matches `pattern`. */
export function findDatabaseFile(path: string, pattern: RegExp): string {
  return join(
    path,
    readdirSync(path)
      .toSorted()
      .findLast((name) => pattern.test(name)) ?? `no match for ${pattern}`,
  );
}

/** Flips a bit in the middle of a file. */
export function flipBit(file: string): void {
  const content = readFileSync(file);
  const at = content.length >> 1;
  content.writeUInt8(content.readUInt8(at) ^ 1, at);
  writeFileSync(file, content);
}
