// A secret or auth plugin for tests, which needs no Go. Its paths:
//
//   data/KEY     stores the body. It has an existence check, and `data/` can be listed
//   creds/NAME   writes a WAL entry, creates a user, deletes the entry and returns a lease, like Vault's AWS plugin.
//                It takes `ttl` and `max_ttl` in seconds. `rollback` deletes the users of the remaining entries
//   login/NAME   needs no token. It accepts the password `correct`, and takes `policies`, `groups`, `ttl` and
//                `renewable`. Its error quotes a password that has a space. Like `script`, it demands wrapping if
//                given `wrap_ttl`
//   echo/…       returns the request
//   sudo         requires `sudo`
//   script       runs `steps` (see `ScriptStep`), and returns `results` or, if given, `reply` (see `ScriptReply`)
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { PluginFile } from '@lockstep/contract/plugin-file';

export type { ScriptReply, ScriptStep } from './scripted/script.fixture.ts';

export interface ScriptedPluginOptions {
  readonly type?: 'secret' | 'auth';
  readonly version?: string;
  readonly isMultiplexed?: boolean;
}

export interface ScriptedPlugin {
  readonly file: PluginFile;
  /** The users that `creds/` has created and that still exist. */
  readonly listUsers: () => readonly string[];
  /**
   * The points that any process has reached, in order: `setup`, `initialize`, `cleanup`, `rollback`, `login`, `renew`,
   * `revoke` and `invalidate`; in `creds/`, `wal-written`, `user-created` and `wal-deleted`; and those of scripts.
   */
  readonly listEvents: () => readonly { readonly point: string; readonly pid: number }[];
  /** Makes the plugin wait at a point, until the returned function is called. */
  readonly hold: (point: string) => () => void;
  /** Makes the plugin return an error at a point, until the returned function is called. */
  readonly failAt: (point: string) => () => void;
}

/**
 * Writes the plugin's executable to `path`.
 *
 * @param folder - Holds the plugin's users and events. Executables that share it stand for one external system.
 */
export function writeScriptedPlugin(path: string, folder: string, options: ScriptedPluginOptions = {}): ScriptedPlugin {
  mkdirSync(join(folder, 'users'), { recursive: true });
  const main = fileURLToPath(new URL('./scripted/main.fixture.ts', import.meta.url));
  const settings = JSON.stringify({ type: 'secret', version: '', isMultiplexed: true, ...options, folder });
  const text = `#!/bin/sh\nexec '${process.execPath}' '${main}' '${settings}'\n`;
  writeFileSync(path, text, { mode: 0o700 });
  const mark = (name: string): (() => void) => {
    writeFileSync(join(folder, name), '');
    return () => rmSync(join(folder, name), { force: true });
  };
  const events = join(folder, 'events');
  return {
    file: { name: basename(path), path, sha256: createHash('sha256').update(text).digest('hex') },
    listUsers: () => readdirSync(join(folder, 'users')),
    listEvents: () =>
      (existsSync(events) ? readFileSync(events, 'utf8').split('\n').slice(0, -1) : []).map((line) => JSON.parse(line)),
    hold: (point) => mark(`hold-${point}`),
    failAt: (point) => mark(`fail-${point}`),
  };
}
