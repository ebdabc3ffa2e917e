import { randomBytes } from 'node:crypto';
import { createRootToken, type RootTokenSettings } from '@lockstep/auth/token/create-root-token';
import { readSalt } from '@lockstep/auth/token/token-id';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountId } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import { clusterMounts } from '@lockstep/storage/mounts';
import { encodeTransaction } from '../../../apply/transaction.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';

export type TransactionWriter = Pick<LogWriter, 'state' | 'record' | 'factVersion' | 'restoredIndex'>;

/** Creates and stores a root token. The caller must have authorized the request. */
export async function recordRootToken(
  runtime: TransactionWriter,
  nowMs: number,
  settings: RootTokenSettings = {},
): Promise<Secret> {
  const { token, facts } = createRootToken({
    ...settings,
    random: randomBytes,
    nowMs,
    salt: readSalt(runtime.state(clusterMounts.token)),
  });
  await recordFacts(runtime, clusterMounts.token, { facts, description: 'the token' });
  return token;
}

export async function recordFacts(
  runtime: TransactionWriter,
  mount: MountId,
  { facts, description }: { readonly facts: readonly Uint8Array[]; readonly description: string },
): Promise<void> {
  const { factVersion, restoredIndex } = runtime;
  const transaction = encodeTransaction({
    expects: [],
    facts: facts.map((fact) => ({ mount, factVersion, fact })),
    idempotency: undefined,
    restoredIndex,
  });
  const { kind } = await runtime.record(transaction, performance.now() + requestDeadlineMs, {
    allowedWhenDiskFull: false,
  });
  if (kind === 'applied') return;
  throw new LockstepError(
    kind === 'unknown' ? 'outcome-unknown' : 'contended',
    `${description} could not be recorded: start again`,
  );
}
