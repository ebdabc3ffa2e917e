import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, it } from 'vitest';
import { applySystemFact } from './apply.ts';
import { systemEngine } from './system-engine.fixture.ts';
import { buildVersionHistoryFact, versionHistoryEntriesMax } from './version-history.ts';

it('records when each version first became leader, and its predecessor', async () => {
  const tried = tryEngine(systemEngine, { random: randomBytes, mountPath: 'sys/' });
  expect((await tried.request('list', 'version-history')).data).toEqual({ keys: [], key_info: {} });
  const lead = (version: string, seconds: number): void =>
    tried.state.transact(1, (state) =>
      applySystemFact(state, { type: 'leaderVersionRecorded', version }, { timeMs: (seconds * 1000) as never }),
    );
  lead('1.2.0', 0);
  lead('1.10.0', 60);
  // Simulate a temporary downgrade.
  lead('1.2.0', 120);
  expect((await tried.request('list', 'version-history')).data).toEqual({
    keys: ['1.2.0', '1.10.0'],
    key_info: {
      '1.2.0': { build_date: '', previous_version: null, timestamp_installed: '1970-01-01T00:00:00.000Z' },
      '1.10.0': { build_date: '', previous_version: '1.2.0', timestamp_installed: '1970-01-01T00:01:00.000Z' },
    },
  });
  expect(buildVersionHistoryFact(tried.state.readable, '1.2.0')).toBeUndefined();
  expect(buildVersionHistoryFact(tried.state.readable, '2.0.0')).toBeDefined();
  for (let i = 0; i < versionHistoryEntriesMax; i++) lead(`3.${i}.0`, 180);
  expect((await tried.request('list', 'version-history')).data?.['keys']).toHaveLength(versionHistoryEntriesMax);
});
