// What a workload keeps across restarts, and how all of it is revoked.
import { RequestError } from '@lockstep/client/request-error';
import type { SavedCertificate } from '../certificates/renewed-certificate.ts';
import type { DirectoryAccess } from '../directory/workload-directory.ts';
import { revokeLease } from '../sources/lease.ts';
import type { AgentContext } from './context.ts';
import type { SavedValues } from './last-good-values.ts';
import type { Requester } from './options.ts';
import type { SecretState } from './saved-secret.ts';
import type { SavedToken } from './saved-session.ts';
import { StateFile } from './state-file.ts';
import type { SavedFile } from './workload-files.ts';

export interface WorkloadState {
  /** Digest of the settings that select the workload's identity. Nothing is reused under another identity. */
  readonly identity: string;
  /** Whose token has read the secrets. */
  readonly owner: 'host' | 'workload';
  readonly tokens: readonly SavedToken[];
  /** By `getSourceKey`. */
  readonly certificates: { readonly [key: string]: SavedCertificate | undefined };
  readonly secrets: { readonly [key: string]: SecretState | undefined };
  /** The password of the relays that the files use, if any. */
  readonly relayPassword?: string | undefined;
  /** The values that the files have instead of those in `secrets`. */
  readonly lastGood?: SavedValues;
  readonly retired: readonly RetiredCredential[];
  readonly files: readonly SavedFile[];
  /** Who could read `files`. Nobody else receives them. */
  readonly access: DirectoryAccess;
  /** Digest of the files for which the reload command last succeeded. */
  readonly reloadedDigest: string;
  /** The KV versions that the program has last received, as in `HostServiceReport.retained`. */
  readonly loadedSecrets?: readonly string[];
}

/** A lease or token that is no longer renewed. Times are in milliseconds since the Unix epoch. */
export interface RetiredCredential {
  readonly kind: 'token' | 'workload-lease' | 'host-lease';
  readonly id: string;
  readonly expiresMs?: number | undefined;
  /** Set when the workload has received the replacement. */
  readonly revokeAtMs?: number | undefined;
}

/** Returns what must be revoked to end everything in `state`. Revoking a token also revokes its leases. */
export function listCredentials(state: WorkloadState): readonly RetiredCredential[] {
  const hostSecrets = state.owner === 'host' ? Object.values(state.secrets) : [];
  return [
    ...state.tokens.map((token) => ({ kind: 'token' as const, ...token })),
    ...hostSecrets.flatMap((secret) =>
      secret?.lease === undefined
        ? []
        : [{ kind: 'host-lease' as const, id: secret.lease.id, expiresMs: secret.lease.expiresMs }],
    ),
    ...state.retired.filter(({ kind }) => kind !== 'workload-lease'),
  ];
}

export interface RevocationClients {
  /** Has no token. */
  readonly client: Requester;
  readonly host?: Requester | undefined;
  readonly workload?: Requester | undefined;
}

/** @throws {RequestError} If the credential may still be valid. */
export async function revokeCredential(
  { kind, id }: Pick<RetiredCredential, 'kind' | 'id'>,
  clients: RevocationClients,
): Promise<void> {
  if (kind !== 'token')
    return await revokeLease((kind === 'host-lease' ? clients.host : clients.workload) ?? clients.client, id);
  const outcome = await clients.client.request('write', 'auth/token/revoke-self', {}, { token: id });
  // A denial means that the token has ended. A batch token cannot be revoked.
  const isOver = outcome.kind === 'refused' && (outcome.code === 'denied' || outcome.code === 'invalid-input');
  if (outcome.kind !== 'applied' && !isOver) throw new RequestError(outcome);
}

/** Tries every revocation, and then throws the first failure. */
export async function revokeCredentials(
  credentials: readonly Pick<RetiredCredential, 'kind' | 'id'>[],
  clients: RevocationClients,
): Promise<void> {
  const results = await Promise.allSettled(credentials.map((credential) => revokeCredential(credential, clients)));
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/**
 * Revokes the leases and tokens of a workload that is not running, and deletes its state directory.
 * It does nothing if there is none.
 *
 * @param host - The host's session, if the workload has used it.
 * @throws {RequestError} If a revocation fails. The state is then kept for another attempt.
 */
export async function revokeWorkload(context: AgentContext, stateDirectory: string, host?: Requester): Promise<void> {
  const file = new StateFile<WorkloadState>(stateDirectory);
  const state = file.read((message) => context.log('warn', message));
  if (state !== undefined) await revokeCredentials(listCredentials(state), { client: context.client, host });
  await file.remove();
}
