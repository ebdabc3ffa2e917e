import { expect, test } from 'vitest';
import { checkAgents, checkPlace } from './check-place.ts';
import type { ServiceContext } from './context.ts';
import type { GroupHost } from './instances.ts';

const context = {
  service: { name: 'orders', version: 2, updatedMs: 2_000, definition: { runs_on: { hosts: 'web' } } },
  runtime: { features: { areHostsReconnecting: () => false } },
  call: { now: 3_000 },
} as ServiceContext;
const host: GroupHost = {
  name: 'web-1',
  group: 'web',
  entity_id: '',
  state: 'enrolled',
  last_contact_time: null,
  agent_version: '1',
  contactMs: 1_000,
  hasEarlierSecret: false,
  report: { name: 'orders', version: 1, ready: false, error: 'the agent has stopped' },
};

test('a stopped agent still fails the check after the definition has changed', () => {
  expect(checkAgents(context, [host])).toMatchObject([{ result: 'failed' }]);
});

test('a stopped agent on an autoscaled host is only a warning while another host runs the service', () => {
  const scaled: GroupHost = { ...host, self_enrolled: true };
  const running = { ...scaled, name: 'web-2', report: { name: 'orders', version: 2, ready: true, error: '' } };
  expect(checkAgents(context, [scaled, running])).toMatchObject([{ result: 'warning' }]);
  for (const other of [scaled, { ...running, group: 'jobs' }, { ...running, state: 'silent' as const }])
    expect(checkAgents(context, [scaled, other])).toMatchObject([{ result: 'failed' }]);
  expect(checkAgents(context, [host, running])).toMatchObject([{ result: 'failed' }]);
});

test.each<Partial<GroupHost>>([{ state: 'silent' }, { state: 'revoked' }, { state: 'enrolled' }])(
  'advises a removal by hand only for an invited host with %o',
  async (change) => {
    const advise = async (one: GroupHost): Promise<string> =>
      [...(await checkPlace(context, { items: [one], isComplete: true })), ...checkAgents(context, [one])]
        .map((step) => step.next_step)
        .join();
    expect(await advise({ ...host, ...change })).toContain('lockstep host remove');
    const advice = await advise({ ...host, ...change, self_enrolled: true });
    expect(advice).toContain('remove_after in sys/enrollment-rules/web');
    expect(advice).not.toContain('lockstep host remove');
  },
);

test.each<[Partial<GroupHost>, string]>([
  [{ state: 'silent' }, 'failed'],
  [{ report: undefined }, 'warning'],
  [{ state: 'enrolled' }, 'warning'],
])('an incomplete list of hosts with %o has the result %s', async (change, result) => {
  expect(await checkPlace(context, { items: [{ ...host, ...change }], isComplete: false })).toMatchObject([{ result }]);
});
