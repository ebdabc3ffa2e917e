// Invariants: each success and each denial has a response line in the audit log of the node that sent it. An implied or nested
// request is audited as successful only if the enclosing request may have been committed.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Workload } from '../workload.ts';

export const workload: Workload = {
  isAlways: true,
  setUp: async ({ cluster, events, fail }) => {
    const unseen = new Map<string, string>();
    const refused = new Set<string>();
    const names = new Set<string>();
    events.on('response', ({ operation, path, machine, token }, { ok, status, requestId }) => {
      if (status === 429 || (status === 400 && path.includes('/move/'))) refused.add(requestId);
      // The routes of seals and health need no token, and are not audited.
      const isExempt = path.startsWith('sys/') && token === '';
      if (machine === undefined || isExempt || !(ok || status === 403)) return;
      names.add(machine.name);
      unseen.set(requestId, `${machine.name}: ${operation} ${path} -> ${status}`);
    });
    return {
      finish: () => {
        for (const name of names)
          for (const line of readFileSync(join(cluster.folder.path, name, 'audit.log'), 'utf8').split('\n')) {
            if (!line.includes('"type":"response"')) continue;
            const { request, error } = JSON.parse(line);
            unseen.delete(request.id);
            if (!error && refused.has(request.headers?.['x-correlation-id']?.[0]))
              fail('audited-as-success', `${name}: ${request.operation} ${request.path}`);
          }
        for (const request of unseen.values()) fail('unaudited', request);
      },
    };
  },
};
