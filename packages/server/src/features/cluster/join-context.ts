import { createSecureContext, type SecureContext } from 'node:tls';
import type { Call } from '@lockstep/contract/engine';
import type { ClusterCa } from '@lockstep/engine-system/facts.generated';
import { encodePem } from '@lockstep/x509/pem';
import { issueNodeCertificate, generateNodeKey } from './cluster-ca.ts';
import { certificateRenewalIntervalMs } from './limits.ts';

/**
 * TLS server name (SNI) that a joining node sends. It makes the HTTP listener present a certificate signed by the
 * cluster CA.
 */
export const joinTlsServerName = 'lockstep-join';

export interface JoinTlsContextOptions {
  /** Returns the cluster CA, or undefined before the first invitation or while this node is sealed. */
  readonly authority: () => ClusterCa | undefined;
  readonly name: string;
  readonly random: Call['random'];
  readonly wallMs: () => number;
}

/**
 * Provides the certificate chain presented to joining nodes in place of the listener's usual certificate. The chain
 * includes the cluster CA, whose key hash is in the join token. The leaf key exists only in this process.
 */
export class JoinTlsContext {
  readonly #options: JoinTlsContextOptions;
  #cached: { readonly authority: Uint8Array; readonly context: SecureContext; readonly issuedMs: number } | undefined;

  constructor(options: JoinTlsContextOptions) {
    this.#options = options;
  }

  /** Returns the TLS context, or undefined if the cluster CA is unavailable. */
  async context(): Promise<SecureContext | undefined> {
    const authority = this.#options.authority();
    if (authority === undefined) return undefined;
    const cached = this.#cached;
    const nowMs = this.#options.wallMs();
    const isRecent = cached !== undefined && Math.abs(nowMs - cached.issuedMs) < certificateRenewalIntervalMs;
    if (isRecent && Buffer.compare(cached.authority, authority.certificate) === 0) return cached.context;
    const context = await this.#create(authority);
    this.#cached = { authority: authority.certificate, context, issuedMs: nowMs };
    return context;
  }

  async #create(authority: ClusterCa): Promise<SecureContext> {
    const { name, random, wallMs } = this.#options;
    const key = await generateNodeKey(random);
    const request = { publicKey: key.publicKey, name, hosts: [joinTlsServerName], nowMs: wallMs(), random };
    const chain = [issueNodeCertificate(authority, request), authority.certificate];
    // The listener sets the TLS version, not this context. The joining node requires 1.3.
    return createSecureContext({
      cert: chain.map((certificate) => encodePem('CERTIFICATE', certificate)).join('\n'),
      key: encodePem('PRIVATE KEY', key.pkcs8),
    });
  }
}
