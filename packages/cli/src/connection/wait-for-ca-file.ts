import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { resolveClientSettings } from './settings.ts';
import type { Terminal } from '../program/terminal.ts';
import { Wait } from '../program/wait.ts';

/** Starts the command's wait. On a new node's machine, the CA file appears only when the node has joined a cluster. */
export async function waitForCaFile(cmd: Command, terminal: Terminal): Promise<Wait> {
  const wait = new Wait(terminal, cmd.opts());
  const { caFile } = resolveClientSettings({ ...cmd.optsWithGlobals(), ignoresStoredToken: true }, terminal);
  await wait.until(() => (caFile === undefined || existsSync(caFile) ? undefined : `${caFile} does not exist`));
  return wait;
}
