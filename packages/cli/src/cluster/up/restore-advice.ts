import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { shell, words } from '@lockstep/contract/command-line';
import type { Terminal } from '../../program/terminal.ts';
import { listNewestSnapshots } from './newest-snapshots.ts';
import type { NodeFolder } from './node-folder.ts';
import { getUnitFile } from './user-unit.ts';

/** Returns the command that replaces a corrupt node's data with its cluster's newest snapshot, and what that loses. */
export function adviseRestore(terminal: Terminal, folder: NodeFolder, sealKeyFile: string, clusterId: string): string {
  const candidates = listNewestSnapshots(folder);
  const newest = candidates.find((candidate) => candidate.clusterId === clusterId);
  const snapshot = newest === undefined ? 'SNAPSHOT' : join(folder.snapshots, newest.name);
  // With this option, the command stops the unit itself.
  const systemd = existsSync(getUnitFile(terminal, folder)) ? words`--systemd` : undefined;
  const command = shell`lockstep up --dir ${folder.path} --restore ${snapshot} --seal-key ${sealKeyFile} ${systemd}`;
  const others = candidates.length === 0 ? '' : `; lockstep snapshot inspect shows the cluster of each other file`;
  const missing = `a snapshot of your choice (no name in ${folder.snapshots} has this cluster's ID, ${clusterId}${others})`;
  const subject = newest === undefined ? missing : 'the newest snapshot';
  const savedAt = newest?.time ?? 'the snapshot was saved';
  return `to restore ${subject}, stop the node if it runs, and run: ${command} (this loses every change since ${savedAt}, including revocations, and keeps the damaged data in ${folder.path})`;
}
