import { createSecureContext, type SecureContext } from 'node:tls';
import type { Call } from '@lockstep/contract/engine';
import type { ClusterCa } from '@lockstep/engine-system/facts.generated';
import { pem } from '@lockstep/x509/pem';
import { issueNodeCertificate, newNodeKey } from './authority.ts';

/**
 * TLS server name (SNI) that a joining node sends to get a certificate signed by the cluster CA from the HTTP listener.
 */
export const joinServerName = 'lockstep-join';

export interface JoinContextParts {
  /** Returns the cluster CA, or undefined before the first invitation or while this node is sealed. */
  readonly authority: () => ClusterCa | undefined;
  readonly name: string;
  readonly random: Call['random'];
  readonly wallMs: () => number;
}

/**
 * Provides the certificate chain presented to joining nodes in place of the listener's usual certificate. The chain
 * includes the cluster CA, which the join token pins. The leaf key exists only in this process.
 */
export class JoinContext {
  readonly #parts: JoinContextParts;
  #made: { readonly authority: Uint8Array; readonly context: SecureContext } | undefined;

  constructor(parts: JoinContextParts) {
    this.#parts = parts;
  }

  /** Returns the TLS context, or undefined if the cluster CA is unavailable. */
  async context(): Promise<SecureContext | undefined> {
    const authority = this.#parts.authority();
    if (authority === undefined) return undefined;
    const made = this.#made;
    if (made !== undefined && Buffer.compare(made.authority, authority.certificate) === 0) return made.context;
    const context = await this.#make(authority);
    this.#made = { authority: authority.certificate, context };
    return context;
  }

  async #make(authority: ClusterCa): Promise<SecureContext> {
    const { name, random, wallMs } = this.#parts;
    const key = await newNodeKey(random);
    const asked = { publicKey: key.publicKey, name, hosts: [joinServerName], nowMs: wallMs(), random };
    const chain = [issueNodeCertificate(authority, asked), authority.certificate];
    // The listener sets the TLS version, not this context. The joining node requires 1.3.
    return createSecureContext({
      cert: chain.map((certificate) => pem('CERTIFICATE', certificate)).join('\n'),
      key: pem('PRIVATE KEY', key.pkcs8),
    });
  }
}
