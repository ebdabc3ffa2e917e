// Invariants: each success and each denial has a response line in the audit log of the node that sent it.
// The main log has the line of each request with a valid token, and none of a refused client that sent no token.
// An implied or nested request is audited as successful only if the enclosing request may have been committed.
// `audited-deliveries.ts` checks the versions in the line of a delivery.
// A node that cannot audit fails its health check unless all nodes share the fault, and recovers without traffic.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { unauthenticatedFileSuffix } from '@lockstep/audit/unauthenticated-log';
import { watchDeliveries } from '../audited-deliveries.ts';
import type { Machine } from '../cluster.ts';
import { fullFiles } from '../platform/files.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Workload } from '../workload.ts';
import { anonymous, inRoot, type World } from '../world.ts';

export const workload: Workload = {
  isAlways: true,
  setUp: async (world, random) => {
    const { cluster, events, fail } = world;
    const unseen = new Map<string, string>();
    const refused = new Set<string>();
    const anonymousDenials = new Set<string>();
    const names = new Set<string>();
    const checkDelivery = watchDeliveries(world);
    events.on('response', ({ operation, path, machine, token }, { ok, status, requestId }) => {
      if (status === 429 || (status === 400 && path.includes('/move/'))) refused.add(requestId);
      // The routes of seals and health need no token, and are not audited.
      const isExempt = path.startsWith('sys/') && token === '';
      if (machine === undefined || isExempt || !(ok || status === 403)) return;
      names.add(machine.name);
      if (token === '' && !ok) anonymousDenials.add(requestId);
      unseen.set(requestId, `${machine.name}: ${operation} ${path} -> ${status}`);
    });
    return {
      finish: async () => {
        if (random.chance(0.2))
          await fillAuditFiles(
            world,
            cluster.machines.filter(() => random.chance(0.6)),
          );
        for (const name of names)
          for (const line of readLines(join(cluster.folder.path, name, 'audit.log'))) {
            if (!line.includes('"type":"response"')) continue;
            const entry = JSON.parse(line);
            const { request, error, auth, chain } = entry;
            checkDelivery(name, entry);
            if (chain.log === undefined ? anonymousDenials.has(request.id) : auth?.accessor !== undefined)
              fail('wrong-audit-log', `${name}: ${request.operation} ${request.path}`);
            unseen.delete(request.id);
            if (!error && refused.has(request.headers?.['x-correlation-id']?.[0]))
              fail('audited-as-success', `${name}: ${request.operation} ${request.path}`);
          }
        for (const request of unseen.values()) fail('unaudited', request);
      },
    };
  },
};

function readLines(path: string): readonly string[] {
  return [path, path + unauthenticatedFileSuffix].flatMap((file) => readFileSync(file, 'utf8').split('\n'));
}

async function fillAuditFiles({ cluster, call, fail, settle }: World, full: readonly Machine[]): Promise<void> {
  const checkHealth = async (sick: readonly Machine[]): Promise<void> => {
    for (const machine of cluster.machines) {
      const { ok, body } = await call('read', 'sys/health', { standbyok: true }, { ...inRoot, ...anonymous, machine });
      const isSick = sick.includes(machine);
      if (body.includes('audit-failing') !== isSick || ok === (isSick && sick.length < cluster.machines.length))
        fail('wrong-health', `${machine.name}: ${body.toString()}`);
    }
  };
  await settle();
  for (const machine of full) {
    fullFiles.add(join(cluster.folder.path, machine.name, 'audit.log'));
    await call('read', 'sys/mounts', {}, { ...inRoot, machine });
  }
  await sleep(7_000);
  await checkHealth(full);
  fullFiles.clear();
  await sleep(3_000);
  await checkHealth([]);
}
