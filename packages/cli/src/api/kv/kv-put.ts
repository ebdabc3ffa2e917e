// The write of `kv put`, which `service import` shares.
import type { NodeResponse } from '../../connection/node-response.ts';
import type { CommandSession } from '../../program/command.ts';
import { confirmLoss, type YesOption } from '../losses/confirm-loss.ts';
import { type LiteralOption, type SecretInput, warnOfReservedFields, type WrittenSecret } from './kv-input.ts';
import { formatWriteOptions, type KvLocation, type KvWriteOptions } from './kv-path.ts';
import { type CopiesOption, resolveCopiesOfPut } from './kv-stale-copies.ts';
import { formatSecretBody } from './kv-versions.ts';
import { warnOfRemovedFields } from './kv-write-warnings.ts';

export type PutSecretOptions = KvWriteOptions & LiteralOption & CopiesOption & YesOption;

/** Replaces all fields of a secret. */
export async function putSecret(
  session: CommandSession,
  location: KvLocation,
  input: SecretInput,
  options: PutSecretOptions,
): Promise<NodeResponse> {
  const secret = await resolveCopiesOfPut(session, location, input, options);
  const body = location.hasVersions ? { ...formatSecretBody(secret), ...formatWriteOptions(options) } : secret.fields;
  await confirmLoss(session, { operation: 'replace', path: location.path('data'), fields: body }, options);
  return await session.api.call('write', location.path('data'), body);
}

/** Warns of the reserved fields that {@link putSecret} has written, and of the fields that it has dropped. */
export async function warnOfPut(
  session: CommandSession,
  written: WrittenSecret,
  response: NodeResponse,
): Promise<void> {
  warnOfReservedFields(session, written);
  const version = Number(response.data?.['version']);
  if (version > 1) await warnOfRemovedFields(session, { ...written, version });
}
