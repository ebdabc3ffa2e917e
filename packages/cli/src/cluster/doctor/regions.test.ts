import type { JsonObject } from '@lockstep/client/client';
import { expect, test } from 'vitest';
import { diagnoseRegions } from './regions.ts';

const voter = { name: 'one', role: 'voter', is_reachable: true, configured_region: '' };
const learner = { ...voter, role: 'learner' };
const healthy = {
  lag_entries: 0,
  lag_seconds: 0,
  switch_blocked_reason: '',
  can_unseal_alone: true,
  seal_problems: [],
};

function listIssues(cluster: JsonObject, west: JsonObject): readonly string[] {
  const regions = [
    { ...healthy, name: 'east', role: 'primary', seals: ['east'], members: [voter, voter, voter] },
    { ...healthy, name: 'west', role: 'standby', seals: ['west'], members: [learner, learner], ...west },
  ];
  return diagnoseRegions({ primary: 'east', cluster_address: 'https://example.com', regions, ...cluster })
    .filter(({ level }) => level !== 'ok')
    .map(({ level, message }) => `${level}: ${message}`);
}

test('reports nothing about healthy regions', () => {
  expect(listIssues({}, {})).toEqual([]);
});

test.for<[JsonObject, JsonObject, string]>([
  [{}, { members: [learner, { ...learner, is_reachable: false }] }, 'problem: standby region west is unreachable'],
  [{}, { lag_entries: 900, lag_seconds: 45 }, 'problem: standby region west lags by 900 entries (45s)'],
  [{}, { switch_blocked_reason: 'one is sealed' }, 'warning: standby region west is not ready for a switch'],
  [
    {},
    { can_unseal_alone: false, seal_problems: ['one: denied'] },
    'problem: region west is not known to unseal alone',
  ],
  [{}, { seal_problems: ['one: denied'] }, "warning: some nodes of region west can't unseal alone: one: denied"],
  [{}, { members: [{ ...learner, configured_region: 'north' }] }, 'is configured with north'],
  [{ cluster_address: '' }, {}, 'warning: the cluster has no stable address'],
  [{ waiver_expire_time: '2030-01-01T00:00:00Z' }, {}, 'warning: until 2030-01-01T00:00:00Z, a waiver'],
  [{ is_switching: true }, {}, 'has not finished'],
  [{ members_without_region: ['two'] }, {}, 'some members have no region: two'],
  [{ primary: '' }, { role: 'voting', members: [voter, voter] }, 'would stop without region east, which has 3 of 5'],
])('reports %j with the west %j', ([cluster, west, expected]) => {
  expect(listIssues(cluster, west)).toEqual([expect.stringContaining(expected)]);
});

test('reports a primary without a standby, as after a promotion', () => {
  const regions = [{ ...healthy, name: 'east', role: 'primary', members: [voter] }];
  expect(listIssues({ regions }, {})).toEqual([expect.stringContaining('warning: the cluster has no standby')]);
});

test('does not suggest a new seal for nodes that are down', () => {
  const members = [{ ...learner, is_reachable: false }];
  const regions = ['east', 'west'].map((name) => ({ name, members, can_unseal_alone: false }));
  expect(JSON.stringify(diagnoseRegions({ primary: 'east', regions }))).not.toContain('seal add');
});
