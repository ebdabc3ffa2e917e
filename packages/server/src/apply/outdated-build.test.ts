import { newestFactVersion, oldestFactVersion } from '@lockstep/contract/fact-version';
import { LogIndex, MountId, TimeMs } from '@lockstep/contract/ids';
import { encodeFactVersionUpgrade } from '@lockstep/engine-system/fact-version';
import { mountDefaults } from '@lockstep/engine-system/facts';
import { policyFacts } from '@lockstep/policy/facts.generated';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { expect, test } from 'vitest';
import { createEmptyStateWriter } from './empty-state.fixture.ts';
import { describeStartFailure } from '../node/start-failure.ts';
import { exitCodeOutdatedBuild } from '../node/exit-codes.ts';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { LogEntryWriteBuffer } from '@lockstep/storage/entry-writer';
import { applyTransaction, type TransactionResult } from './apply-transaction.ts';
import { OutdatedBuildError } from './outdated-build.ts';
import { OutdatedDataError } from './outdated-data.ts';
import type { FactRecord } from './transaction.ts';
import { findEngineForMountId } from './mount-engines.ts';

// An old build must not treat an unknown fact as a conflict or an engine failure, or its state would diverge from newer
// nodes.

const policy = policyFacts.encode({ type: 'policyWritten', allowsSlashes: false, name: 'a', text: '' });
const newMount = MountId('new');
const mounted = systemFacts.encode({
  type: 'mountEnabled',
  id: newMount,
  kind: 'quantum',
  path: 'quantum/',
  namespace: 'root',
  description: '',
  options: [],
  defaultLeaseTtlSeconds: 0,
  maxLeaseTtlSeconds: 0,
  accessor: 'a',
  uuid: '',
  createdMs: 0,
  isListed: false,
  ...mountDefaults,
});

const record = (mount: MountId, fact: Uint8Array, factVersion = newestFactVersion): FactRecord => ({
  mount,
  fact,
  factVersion,
});

function apply(writer: LogEntryWriteBuffer, facts: readonly FactRecord[]): TransactionResult {
  const steps = applyTransaction(
    writer,
    { expects: [], facts, idempotency: undefined, restoredIndex: 0 },
    { index: LogIndex(7), timeMs: TimeMs(1), timeOffsetMs: 0, restoredIndex: 0 },
    (at, mount) => findEngineForMountId(mount, at.mount(rootNamespaceMounts.system)),
  );
  for (let next = steps.next(); ; next = steps.next()) if (next.done === true) return next.value;
}

const unknownFact = Buffer.from([0xfa, 0x0f, 0x00]);

test.each<readonly [string, readonly FactRecord[], RegExp]>([
  ['with a newer version', [record(rootNamespaceMounts.policy, policy, newestFactVersion + 1)], /uses fact version/],
  ['with an unknown number', [record(rootNamespaceMounts.policy, unknownFact)], /unknown fact number 255/],
  [
    'for an unknown mount kind',
    [record(rootNamespaceMounts.system, mounted), record(newMount, policy)],
    /mount "quantum\/" is of the unknown kind "quantum"/,
  ],
  [
    'that raises the version beyond this build’s',
    [record(rootNamespaceMounts.system, encodeFactVersionUpgrade(newestFactVersion + 1))],
    /uses fact version/,
  ],
])('a fact %s stops the node', (_, facts, reason) => {
  const writer = createEmptyStateWriter(7);
  expect(() => apply(writer, facts)).toThrow(OutdatedBuildError);
  expect(() => apply(createEmptyStateWriter(7), facts)).toThrow(reason);
});

test('a fact for a removed mount is a conflict', () => {
  expect(apply(createEmptyStateWriter(7), [record(MountId('gone'), policy)])).toEqual({
    kind: 'conflict',
    expect: { kind: 'mount-gone', mount: 'gone' },
  });
});

test('an outdated node exits with a dedicated code and upgrade instructions', () => {
  const { message, exitCode } = describeStartFailure(new OutdatedBuildError('mount "a/" is of the unknown kind "b"'));
  expect(exitCode).toBe(exitCodeOutdatedBuild);
  expect(message).toMatch(/^mount "a\/" is .*nothing is lost: install the build that the other nodes run/);
});

test('a mount stays usable after a fact fails to apply', () => {
  const writer = createEmptyStateWriter(7);
  expect(apply(writer, [record(rootNamespaceMounts.policy, policy.subarray(0, -1))]).kind).toBe('failed');
  expect(writer.writes().size).toBe(0);
  expect(apply(writer, [record(rootNamespaceMounts.policy, policy)]).kind).toBe('applied');
});

test.each([1, oldestFactVersion - 1])('a fact of version %i stops the node', (version) => {
  const writer = createEmptyStateWriter(7);
  expect(() => apply(writer, [record(rootNamespaceMounts.policy, policy, version)])).toThrow(OutdatedDataError);
});
