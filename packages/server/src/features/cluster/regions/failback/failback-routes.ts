import { setImmediate } from 'node:timers/promises';
import { findRetirement, isRetired } from '@lockstep/auth/token/containment/retirements';
import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { integerField, isObject, objectListField, parseFields, textField } from '@lockstep/contract/fields';
import { LogIndex, Term } from '@lockstep/contract/ids';
import { type JsonObject, tryParseJson } from '@lockstep/contract/json';
import type { EntryBody } from '@lockstep/contract/log.generated';
import { ReadSet } from '@lockstep/contract/read-set';
import { transactionBytesMax } from '@lockstep/core/limits';
import { clusterMounts, getSiblingMounts } from '@lockstep/storage/mounts';
import { readRecoveries } from '../../../../apply/recoveries.ts';
import type { SealController } from '../../../../apply/seal-controller.ts';
import {
  decodeTransaction,
  type FactRecord,
  type Transaction,
  type TransactionExpectation,
} from '../../../../apply/transaction.ts';
import { recordInBatches } from '../../../../background/batches.ts';
import type { ApiRequest } from '../../../../request/api-request.ts';
import type { EngineRunner } from '../../../../request/runtime-interfaces.ts';
import { createNodeRouteFactory, type NodeRoute } from '../../../../request/node-route.ts';
import { findMountedEngine } from '../../../../request/routing/resolve-mount.ts';
import { hasRefusedLink } from '../../../../request/services/service-links.ts';
import { requestDeadlineMs } from '../../../../limits.ts';
import { failbackEntriesPerRequestMax } from './limits.ts';
import { examineLostTransaction } from './lost-transaction.ts';

/** Maximum size of a request. Fits a batch and an entry of the maximum size, in base64. */
const failbackRequestBytesMax = 4 * 1024 * 1024;

interface FailbackContext {
  readonly runtime: EngineRunner;
  readonly sealController: Pick<SealController, 'barrier'>;
}

interface SealedEntry {
  readonly index: number;
  readonly term: number;
  readonly data: string;
}

const route = createNodeRouteFactory<FailbackContext>();
const common = { operation: 'write', access: 'sudo', takesStreamedBody: true, fields: {} } as const;

/**
 * The routes to which `lockstep region failback` sends an old primary's log entries. The entries are encrypted and
 * authenticated with the cluster's keys, so the old machine needs no seal, and a client cannot make up a fact.
 */
export const failbackRoutes: readonly NodeRoute<FailbackContext>[] = [
  route.reviewed({
    ...common,
    path: 'regions/failback/list',
    summary: "List the transactions in an old primary's log entries, without their values",
    handle: (node, _fields, { request }) => handleEntries(node, request, false),
  }),
  route.reviewed({
    ...common,
    path: 'regions/failback/repeat',
    waitsForStandby: true,
    restrictedBy: ['regions/failback/list'],
    summary: "Repeat the revocations in an old primary's log entries, and import their certificates",
    handle: (node, _fields, { request }) => handleEntries(node, request, true),
  }),
];

const bodyFields = {
  entries: objectListField({
    description: 'Encrypted log entries',
    max: failbackEntriesPerRequestMax,
    item: {
      index: integerField({ description: 'Log index', required: true, min: 1 }),
      term: integerField({ description: 'Raft term', required: true, min: 1 }),
      data: textField({ description: 'Content in base64', required: true, max: failbackRequestBytesMax }),
    },
  }),
};

async function handleEntries(node: FailbackContext, request: ApiRequest, mustRepeat: boolean): Promise<Reply> {
  const { runtime } = node;
  if (readRecoveries(runtime.state(clusterMounts.system)).length === 0)
    throw new LockstepError('failed-precondition', 'this cluster was never promoted or recovered: it has lost nothing');
  const transactions: JsonObject[] = [];
  const unreadable: number[] = [];
  for (const entry of await readEntries(request)) {
    const body = decryptEntry(node, entry);
    if (body === undefined) unreadable.push(entry.index);
    for (const bytes of body?.transactions ?? []) {
      await setImmediate();
      if (request.signal.aborted) throw new LockstepError('outcome-unknown', 'the client disconnected');
      const transaction = decodeTransaction(bytes);
      const lost = examineLostTransaction(runtime, transaction);
      if (lost.length === 0) continue;
      const positions = lost.flatMap(({ repeat }, at) => (repeat === undefined ? [] : [at]));
      if (mustRepeat) await repeatFacts(runtime, transaction, positions);
      transactions.push({
        index: entry.index,
        time: new Date(body?.timeMs ?? 0).toISOString(),
        facts: lost.map(({ description, repeat }) => ({ ...description, repeat: repeat !== undefined })),
      });
    }
  }
  return { data: { transactions, unreadable_indexes: unreadable } };
}

/** Repeats lost facts in one transaction, unless their expectations make it too large or one of them fails. */
export async function repeatFacts(
  runtime: EngineRunner,
  transaction: Transaction,
  positions: readonly number[],
): Promise<void> {
  if (positions.length === 0) return;
  const nowMs = await runtime.confirmRead(performance.now() + requestDeadlineMs);
  await recordInBatches(runtime, positions, {
    bytesMax: transactionBytesMax,
    build: (part) => {
      const reads = new ReadSet();
      const facts = runtime.trackReads(reads, () => {
        const lost = examineLostTransaction(runtime, transaction);
        return part
          .flatMap((at) => lost[at]?.repeat ?? [])
          .flatMap((record) => [record, ...buildRevocation(runtime, record, nowMs)]);
      });
      return { facts, expects: reads.take<TransactionExpectation>([]) };
    },
  });
}

/**
 * Builds the facts that revoke the credential of a repeated fact, if a containment, a retirement or the end of an
 * access grant requires that. Their scans may have finished. A block that is recorded meanwhile conflicts with the
 * transaction.
 */
function buildRevocation(runtime: EngineRunner, { mount, fact }: FactRecord, nowMs: number): readonly FactRecord[] {
  const found = findMountedEngine(runtime.state(getSiblingMounts(mount).system), mount);
  const lost = found?.engine.credentials?.findLostCredential?.(fact, found.view);
  if (lost === undefined) return [];
  const isRefused =
    hasRefusedLink(runtime, lost.credential.links, nowMs) ||
    isRetired(lost.credential, (principal) => findRetirement(runtime.state(clusterMounts.token), principal));
  return isRefused ? lost.revocation.map((one) => ({ mount, factVersion: runtime.factVersion, fact: one })) : [];
}

/** Returns undefined if the entry is corrupt, or its key was generated after the fork. */
function decryptEntry({ sealController }: FailbackContext, { index, term, data }: SealedEntry): EntryBody | undefined {
  try {
    const sealed = Buffer.from(data, 'base64');
    return sealController.barrier.openEntry({ index: LogIndex(index), term: Term(term), sealed });
  } catch (error) {
    if (error instanceof LockstepError && error.code !== 'sealed') return undefined;
    throw error;
  }
}

/** The body is streamed, because one log entry can exceed the limit of an ordinary request. */
async function readEntries({ body }: ApiRequest): Promise<readonly SealedEntry[]> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    if (bytes > failbackRequestBytesMax)
      throw new LockstepError('too-large', `the body must have at most ${failbackRequestBytesMax} bytes`);
    chunks.push(chunk);
  }
  const parsed = tryParseJson(Buffer.concat(chunks).toString());
  if (!isObject(parsed))
    throw new LockstepError('invalid-input', 'the body must be a JSON object: use lockstep region failback');
  return parseFields(bodyFields, parsed).values.entries;
}
