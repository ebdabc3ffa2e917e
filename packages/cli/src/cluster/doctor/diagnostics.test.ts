import { expect, test } from 'vitest';
import { diagnoseMembers } from './diagnostics.ts';

const now = new Date('2026-01-01T00:00:00Z');
const health = { sealed: false, disk: 'ok', server_time_utc: now.getTime() / 1000 };
const certificate = { transport: 'grpc', expires: '2026-03-01T00:00:00Z', reload_error: '' };
const healthy = {
  name: 'node-1',
  age_ms: 0,
  health,
  certificates: [certificate],
  seals: { seals: [{ name: 'aws', on_this_node: true }] },
  audit_devices: { 'file/': {}, 'syslog/': {} },
  seconds_since_shedding: null,
  last_snapshot: '2025-12-31T00:00:00.000Z',
};

const listFaults = (diagnostics: Parameters<typeof diagnoseMembers>[0]): string =>
  diagnoseMembers(diagnostics, now)
    .filter(({ level }) => level !== 'ok')
    .map(({ level, message }) => `${level}: ${message}`)
    .join('\n');

test.each([
  [{}, /^$/],
  [{ age_ms: 9_000, health: { ...health, server_time_utc: health.server_time_utc - 9 } }, /^$/],
  [{ age_ms: 9_000 }, /^problem: node-1: its clock is 9 s off/],
  [{ certificates: [{ ...certificate, expires: '2026-01-02T00:00:00Z' }] }, /^warning: .* expires 2026-01-02/],
  [{ certificates: [{ ...certificate, expires: '2025-12-31T00:00:00Z' }] }, /^problem: .* expired 2025-12-31/],
  [
    { certificates: [certificate, { ...certificate, not_before: '2026-01-02T00:00:00Z' }] },
    /^problem: .* not valid before 2026-01-02/,
  ],
  [{ certificates: [{ ...certificate, not_before: '2025-12-31T00:00:00Z' }] }, /^$/],
  [{ certificates: [{ ...certificate, reload_error: 'no key' }] }, /^problem: .* its grpc certificate.*no key$/],
  [{ seals: { seals: [{ name: 'aws', on_this_node: false }] } }, /^warning: node-1 can't use the seal aws/],
  [{ audit_devices: { 'file/': {} } }, /^warning: only one audit device on node-1/],
  [{ failing_jobs: [{ job: 'the cleanup', error: 'too large' }] }, /^problem: the cleanup keeps failing.*too large$/],
  [{ audit_write_ms: 800.4 }, /^warning: node-1: its audit writes take 800 ms/],
  [{ audit_write_ms: 20 }, /^$/],
  [{ seconds_since_shedding: 0 }, /^warning: node-1 was overloaded/],
  [{ seconds_since_shedding: 900 }, /^$/],
  [{ last_snapshot: null }, /^warning: no snapshot was ever saved from the current nodes$/],
  [{ last_snapshot: '2025-12-30T00:00:00.000Z' }, /^warning: no snapshot .* since 2025-12-30/],
])('a member with %j', (changed, expected) => {
  expect(listFaults({ nodes: [{ ...healthy, ...changed }] })).toMatch(expected);
});

test.each([
  ['unreachable', /^problem: node-2 is down/],
  ['sealed', /^problem: node-2 is sealed/],
  ['timeout', /^problem: node-2 was not checked: why/],
  ['outdated', /^warning: node-2 was not checked: why/],
])('reports a member that gave no result: %s', (reason, expected) => {
  const failed = [{ name: 'node-2', reason, error: 'why', disk: null }];
  const faults = listFaults({ nodes: [{ ...healthy, last_snapshot: null }], failed_nodes: failed });
  expect(faults).toMatch(expected);
  expect(faults).toContain('no snapshot was ever saved from the nodes that were checked');
});

test('names the mount that backpressure limits', () => {
  const backpressure = [{ kind: 'leases', mount: 'shop/database/', per_second: 8 }];
  expect(listFaults({ nodes: [healthy], backpressure })).toMatch(/^warning: .* new leases of shop\/database\//);
});

test('reports nothing as healthy if no member gave a result', () => {
  const failed = [{ name: 'node-1', reason: 'error', error: 'why', disk: null }];
  expect(diagnoseMembers({ nodes: [], failed_nodes: failed }, now)).toMatchObject([{ level: 'problem' }]);
});

test.each([
  [{ working_seals: ['aws'] }, ['the cluster can be unsealed by aws']],
  [{ seal_errors: ['seal "aws" denied access'] }, []],
  [{}, []],
  [{ seals: { seals: [{ name: 'aws', on_this_node: false }] } }, ['node-1 can be unsealed by aws']],
])('reports a seal as working only where it was tested, if the second node has %j', (changed, expected) => {
  const nodes = [
    { ...healthy, working_seals: ['aws'] },
    { ...healthy, name: 'node-2', ...changed },
  ];
  const messages = diagnoseMembers({ nodes }, now).map(({ message }) => message);
  expect(messages.filter((message) => message.includes('can be unsealed'))).toEqual(expected);
});
