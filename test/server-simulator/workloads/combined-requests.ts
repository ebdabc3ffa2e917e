// Invariants: a combined request obtains what its items would obtain singly, and spends as much. A declined one spends
// nothing. A retry revokes every certificate of the earlier attempt, and a late attempt revokes none of the retry's.
import { X509Certificate } from 'node:crypto';
import type { RequestOptions, Response } from '../client.ts';
import { createModelPool, type ModelStep } from '../model-pool.ts';
import { enableCa } from '../service-client.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Workload } from '../workload.ts';
import { inRoot, minuteMs, requireOk, type World } from '../world.ts';

type Result = { readonly certificate?: string; readonly serial_number?: string };

/** The role refuses the last name. */
const names = ['a.ok.test', 'b.ok.test', 'c.test'];
const update = { capabilities: ['update'] };

export const workload: Workload = {
  setUp: (world) => {
    const { write, remove, cluster, namespace } = world;
    const onMount = createModelPool(world, async (_random, id) => {
      const mount = `combined-${id}`;
      await enableCa(world, mount);
      await write(`${mount}/roles/web`, {
        allowed_domains: 'ok.test',
        allow_subdomains: true,
        key_type: 'ec',
        ttl: '100h',
      });
      return { mount };
    });
    const operations = {
      issue: onMount(async ({ mount }, { random, id, expect }) => {
        const limit = random.pick(['none', 'constraint', 'other-path', 'uses', 'quota']);
        const allowance = random.pick([2, 4]);
        const machine = random.pick(cluster.machines);
        const rule = limit === 'constraint' ? { ...update, denied_parameters: { common_name: ['b.ok.test'] } } : update;
        const path = { [`${mount}/${limit === 'other-path' ? 'issue-many' : 'issue'}/web`]: rule };
        await write(`sys/policies/acl/${mount}`, { policy: JSON.stringify({ path }) });
        const { auth } = await write('auth/token/create', {
          policies: [mount],
          num_uses: limit === 'uses' ? allowance : 0,
        });
        const quota = `sys/quotas/rate-limit/combined-${id}`;
        const limited = `${namespace === undefined ? '' : `${namespace}/`}${mount}`;
        if (limit === 'quota') await write(quota, { path: limited, rate: allowance, interval: '24h' }, inRoot);
        const options = { token: auth.client_token, machine };
        const process = machine.process;
        const results = [...(await issueAll(world, mount, options)), ...(await issueAll(world, mount, options))];
        if (limit === 'quota') await remove(quota, {}, inRoot);
        // A restart resets the quota's counter.
        if (machine.process !== process) return;
        for (const [at, name] of [...names, ...names].entries()) {
          const isSpent = ['uses', 'quota'].includes(limit) && at >= allowance;
          const isDenied = limit === 'other-path' || (limit === 'constraint' && name === 'b.ok.test');
          const { certificate } = results[at] ?? {};
          const subject = certificate && new X509Certificate(certificate).subject;
          if (isSpent || isDenied || name === 'c.test') expect(subject === undefined, 'combined/allowed', limit);
          else expect(subject === `CN=${name}`, 'combined/not-issued', limit);
        }
      }),
      retry: onMount(async ({ mount }, { random, id, expect }) => {
        const items = [random.pick(names), ...names].map((common_name) => ({ common_name }));
        const send = () =>
          write<{ results: Result[] }>(`${mount}/issue/web`, { requests: items }, { items, idempotencyKey: `${id}` });
        const first = await send();
        const second = await send();
        // An idempotency record expires after ten minutes.
        if (second.receivedWallMs - first.sentWallMs > minuteMs) return;
        for (const [attempt, { data }] of [first, second].entries())
          for (const serial of data.results.flatMap((one) => one.serial_number ?? [])) {
            const stored = await world.read<{ revocation_time: number }>(`${mount}/cert/${serial}`);
            expect(stored.data.revocation_time > 0 === (attempt === 0), 'combined/retry', attempt);
          }
      }),
      lateAttempt: onMount(({ mount }, step) => raceAttempts(world, mount, step)),
    };
    return Promise.resolve({ operations });
  },
};

/**
 * Sends three numbered attempts that arrive in any order, at any nodes.
 * The client holds the certificates of the last one.
 */
async function raceAttempts(world: World, mount: string, { random, id, expect }: ModelStep): Promise<void> {
  const items = names.map((common_name) => ({ common_name }));
  const send = async (attempt: number): Promise<Response<{ results: Result[] }>> => {
    await sleep(random.pick([0, 1, 10, 500]));
    const headerValues = (name: string): string[] => (name === 'x-lockstep-attempt' ? [`${attempt}`] : []);
    const options = { items, idempotencyKey: `${id}`, headerValues };
    return await world.call('write', `${mount}/issue/web`, { requests: items }, options);
  };
  const [last] = await Promise.all([send(3), send(2), send(1)]);
  for (const serial of requireOk(last).data.results.flatMap((one) => one.serial_number ?? [])) {
    const stored = await world.read<{ revocation_time: number }>(`${mount}/cert/${serial}`);
    expect(stored.data.revocation_time === 0, 'combined/late-attempt', serial);
  }
}

/** Requests a certificate for each name as the client does: together, and singly if the node declines. */
async function issueAll({ call }: World, mount: string, options: RequestOptions): Promise<readonly Result[]> {
  const path = `${mount}/issue/web`;
  const items = names.map((common_name) => ({ common_name }));
  const combined = await call<{ results: Result[] }>('write', path, { requests: items }, { ...options, items });
  if (!isRefusedByRule(combined)) return requireOk(combined).data.results;
  const results: Result[] = [];
  for (const item of items) {
    const response = await call<Result>('write', path, item, options);
    results.push(isRefusedByRule(response) ? {} : requireOk(response).data);
  }
  return results;
}

function isRefusedByRule({ status, body }: Response): boolean {
  return status === 400 || status === 403 || (status === 429 && body.includes('quota'));
}
