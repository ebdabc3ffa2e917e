// Stores what must survive a restart. A state file holds secrets, so no error quotes it.
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { hasErrorCode, OpenDirectory } from '../directory/open-directory.ts';

/**
 * The first line has this text and the digest of the second, which is JSON.
 * Change it when the JSON changes incompatibly.
 */
const header = 'lockstep-agent-state 1';
const fileName = 'state';

export const computeDigest = (data: string | Uint8Array): string =>
  createHash('sha256').update(data).digest('base64url');

/** The file `state` in a directory that only the agent can enter. */
export class StateFile<State> {
  readonly #directory: string;
  #writtenDigest: string | undefined;
  #writing: Promise<unknown> = Promise.resolve();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns undefined if there is no file. It calls `onDamage`, and returns undefined, if the file cannot be used. */
  read(onDamage: (message: string) => void): State | undefined {
    const path = join(this.#directory, fileName);
    try {
      const [first, json = ''] = readFileSync(path, 'utf8').split('\n');
      if (first === `${header} ${computeDigest(json)}`) return JSON.parse(json);
      onDamage(`${path} is damaged or has another version; its leases and tokens are left to expire`);
    } catch (error) {
      if (!hasErrorCode(error, 'ENOENT')) onDamage(`cannot read ${path}: ${String(error)}`);
    }
    return undefined;
  }

  /** Replaces the file atomically, after earlier writes. */
  write(state: State): Promise<void> {
    const json = JSON.stringify(state);
    const writing = this.#writing.then(() => this.#write(json));
    this.#writing = writing.catch(() => undefined);
    return writing;
  }

  async remove(): Promise<void> {
    await this.#writing;
    this.#writtenDigest = undefined;
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #write(json: string): Promise<void> {
    const digest = computeDigest(json);
    if (digest === this.#writtenDigest) return;
    mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    const directory = OpenDirectory.open(this.#directory);
    const temporary = join(this.#directory, `${fileName}.new`);
    try {
      directory.setAccess({ mode: 0o700 });
      rmSync(temporary, { force: true });
      await directory.createFile(`${fileName}.new`, `${header} ${digest}\n${json}\n`, { mode: 0o600 });
      renameSync(temporary, join(this.#directory, fileName));
      await directory.sync();
      this.#writtenDigest = digest;
    } finally {
      directory.close();
    }
  }
}
