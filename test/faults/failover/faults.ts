import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { pause } from '../../support/wait.ts';
import { auditVolumeBytes, MiB, type Site } from './site.ts';

export interface Fault {
  readonly name: string;
  /** The fault begins when this function has finished. */
  readonly inject: (node: TestNode, site: Site) => unknown;
  readonly heal: (node: TestNode, site: Site) => unknown;
  /** Whether the node's own answer to a health check cannot arrive, so that a failed check counts instead. */
  readonly isSilent?: boolean;
}

export const faults: readonly Fault[] = [
  {
    name: 'audit-full',
    inject: (node) =>
      assert.throws(() => writeFileSync(join(node.folder, 'audit/filler'), Buffer.alloc(auditVolumeBytes)), /ENOSPC/),
    heal: (node) => rmSync(join(node.folder, 'audit/filler')),
  },
  definePreloadedFault('audit-hung'),
  definePreloadedFault('internal'),
  { name: 'disk-full', inject: (node) => node.disk.fill(48 * MiB), heal: (node) => node.disk.free() },
  { name: 'disk-exhausted', inject: (node) => node.disk.fill(8 * MiB), heal: (node) => node.disk.free() },
  {
    name: 'partitioned',
    inject: (node, site) => site.network.setNodeLinks(new URL(node.http).hostname, 'both', { kind: 'cut' }),
    heal: (_, site) => site.network.heal(),
  },
  { name: 'stopped', inject: (node) => node.process.pause(), heal: (node) => node.process.resume(), isSilent: true },
  {
    name: 'sealed',
    inject: (node) => node.data('PUT', 'sys/seal'),
    heal: (node) => node.stop().then(() => node.start()),
  },
  { name: 'expired', inject: expireCertificate, heal: (node, site) => site.writeCertificate(node.folder) },
  { ...definePreloadedFault('bad-gateway'), isSilent: true },
  {
    name: 'removed',
    inject: (node, site) => site.getNode(1).data('POST', 'sys/cluster/remove', { node: node.name }),
    heal: (node, site) => node.stop().then(() => site.addVoter(0)),
  },
];

/** Defines a fault that `node-faults.ts` injects. */
function definePreloadedFault(name: string): Fault {
  return {
    name,
    inject: (node) => writeFileSync(join(node.folder, 'fault'), name),
    heal: (node) => writeFileSync(join(node.folder, 'fault'), ''),
  };
}

/** A listener loads only a valid certificate, and reads its file every two seconds. */
async function expireCertificate(node: TestNode, site: Site): Promise<void> {
  const expiresMs = Math.ceil(Date.now() / 1_000 + 5) * 1_000;
  await site.writeCertificate(node.folder, expiresMs);
  await pause(expiresMs - Date.now());
}
