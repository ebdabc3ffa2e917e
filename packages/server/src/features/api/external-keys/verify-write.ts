import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { NamespaceId } from '@lockstep/contract/ids';
import type { Consensus } from '@lockstep/core/port';
import { type ExternalKeyConfig, externalKeyConfigCodec } from '@lockstep/engine-system/facts.generated';
import { getTenantId } from '../../../request/scope.ts';
import type { MemberQueries } from '../../../background/member-queries.ts';
import { type ExternalSigner, findConnection } from './external-signer.ts';
import { checkQueryTimeoutMs, checkTimeoutMs } from './limits.ts';

export interface Members {
  readonly consensus: Consensus;
  readonly memberQueries: MemberQueries;
}

/**
 * Tries a connection of a config that is about to be stored: logs in, and signs with each of the config's keys. A key
 * with an empty public key is read first. Only one node tries, so that a wrong PIN costs one attempt.
 *
 * @param region - Selects the connection, and so the nodes that can reach it.
 * @returns The public keys, in the order of the keys.
 * @throws {LockstepError} `failed-precondition`, even for an outage, so that no client repeats the write on another
 *   node.
 */
export type WriteVerifier = (call: Call, config: ExternalKeyConfig, region: string) => Promise<readonly Uint8Array[]>;

export function defineWriteVerifier(signer: ExternalSigner, { consensus, memberQueries }: Members): WriteVerifier {
  const query = memberQueries.define(consensus, {
    topic: 'external-key-verification',
    timeoutMs: checkQueryTimeoutMs,
    handle: async ({ namespace, encoded }: { readonly namespace: NamespaceId; readonly encoded: string }) => {
      const config = externalKeyConfigCodec.decode(Buffer.from(encoded, 'base64'));
      const use = { namespace, config, signal: AbortSignal.timeout(checkTimeoutMs) };
      await signer.logIn(use);
      const publicKeys: string[] = [];
      for (const key of config.keys) {
        const publicKey = key.publicKey.length > 0 ? key.publicKey : await signer.readPublicKey(use, key);
        await signer.checkKey(use, { ...key, publicKey });
        publicKeys.push(Buffer.from(publicKey).toString('base64'));
      }
      return { kind: 'verified' as const, publicKeys };
    },
  });
  return async (call, config, region) => {
    const { id, members, reports } = consensus.status();
    const users = members.filter((member) => findConnection(config, member.region).region === region);
    const self = members.filter(({ node }) => node === id);
    // A connection that no member uses yet can only be tried from here.
    const candidates = users.length === 0 ? self : users;
    const target = candidates.find(({ node }) => node === id) ?? candidates.find(({ node }) => reports.has(node));
    const connections = [{ ...findConnection(config, region), region: '' }];
    const encoded = Buffer.from(externalKeyConfigCodec.encode({ ...config, connections })).toString('base64');
    const request = { namespace: call.namespace.id, encoded };
    const [outcome] = await query(
      target === undefined ? [] : [target],
      () => request,
      call.signal,
      getTenantId(call.namespace),
    );
    if (outcome?.kind === 'verified') return outcome.publicKeys.map((key) => Buffer.from(key, 'base64'));
    throw new LockstepError(
      'failed-precondition',
      outcome === undefined
        ? 'no node that would use these settings is reachable; set verify=false to store them anyway'
        : `${outcome.message} (tried on ${outcome.node.name})`,
    );
  };
}
