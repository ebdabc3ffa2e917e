import { Agent, type AgentOptions } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SecureContextOptions, Server } from 'node:tls';
import { type ChannelCredentials, experimental, type ServerCredentials, type VerifyOptions } from '@grpc/grpc-js';
import type { CertificateRequest, Client } from '../client.ts';
import { requireApplied } from '../request-error.ts';
import { createGrpcCertificateProvider } from './grpc-provider.ts';
import { refreshIntervalMsDefault, renewalDelayMsMin, caRefreshesPerCertLifetimeMin } from './limits.ts';
import {
  type BackgroundOptions,
  invokeCallbackCatchingErrors,
  pickRenewalDelayMs,
  RefreshLoop,
  reportError,
} from './refresh-loop.ts';
import { getStringListField, requireText, rethrowWithMessagePrefix } from './responses.ts';
import { isSelfSigned, readTrustBundle } from './trust-bundle.ts';

export interface ManagedCertificateOptions extends CertificateRequest, BackgroundOptions {
  /** PKI mounts whose root certificates are trusted. Defaults to the issuing mount. */
  readonly trustMounts?: readonly string[];
}

/** PEM values for the options of the same names in `node:tls`. */
export interface TlsOptions {
  /** The certificate, followed by its intermediate CAs. */
  readonly cert: string;
  readonly key: string;
  /** The trust bundle. */
  readonly ca: string;
}

/**
 * Issues a certificate, and issues another with a new key after about half of each lifetime. It also keeps the trust
 * bundle current. Established connections are not interrupted.
 *
 * @throws {RequestError} If the first certificate or trust bundle cannot be obtained. Later failures go to `onError`.
 * @example
 * const certificate = await manageCertificate(client, { role: 'web', common_name: 'web.internal', ttl: '1h' });
 * certificate.attach(https.createServer({ requestCert: true }, handle)).listen(8443);
 * https.get('https://orders.internal:8443/', { agent: certificate.createAgent() });
 */
export async function manageCertificate(
  client: Pick<Client, 'request'>,
  options: ManagedCertificateOptions,
): Promise<ManagedCertificate> {
  const { mount = 'pki', role, trustMounts = [mount], onError, ...fields } = options;
  const source: CertificateSource = {
    description: `${mount}/issue/${role}`,
    onError,
    readTrustBundle: (callOptions) => readTrustBundle(client, trustMounts, callOptions),
    issue: async (callOptions) => {
      const data = requireApplied(await client.request('write', `${mount}/issue/${role}`, fields, callOptions));
      const intermediates = getStringListField(data, 'ca_chain').filter((pem) => !isSelfSigned(pem));
      const expiresMs = Number(data['expiration']) * 1_000;
      const lifetimeMs = expiresMs - Date.now();
      return {
        cert: `${[requireText(data, 'certificate'), ...intermediates].join('\n')}\n`,
        key: requireText(data, 'private_key'),
        issuer: requireText(data, 'issuing_ca'),
        expiresMs,
        lifetimeMs,
        renewAtMs: Date.now() + pickRenewalDelayMs(lifetimeMs),
      };
    },
  };
  const trustBundle = await source
    .readTrustBundle({})
    .catch((error: unknown) => rethrowWithMessagePrefix(`read the issuers of ${trustMounts.join(', ')}`, error));
  const identity = await source
    .issue({})
    .catch((error: unknown) => rethrowWithMessagePrefix(`issue a certificate from ${source.description}`, error));
  return new ManagedCertificate(source, identity, trustBundle);
}

export interface CertificateSource extends BackgroundOptions {
  readonly description: string;
  readonly issue: (options: { readonly signal?: AbortSignal }) => Promise<Identity>;
  readonly readTrustBundle: (options: { readonly signal?: AbortSignal }) => Promise<string>;
}

/** A certificate and its key. Times are in milliseconds since the Unix epoch. */
interface Identity {
  readonly cert: string;
  readonly key: string;
  readonly issuer: string;
  readonly expiresMs: number;
  readonly lifetimeMs: number;
  readonly renewAtMs: number;
}

/** A certificate that renews itself, and its trust bundle. Create it with {@link manageCertificate}. */
export class ManagedCertificate {
  readonly #source: CertificateSource;
  readonly #listeners = new Set<(options: TlsOptions) => void>();
  readonly #renewal: RefreshLoop;
  readonly #trustRefresh: RefreshLoop;
  #identity: Identity;
  #trustBundle: string;
  /** Start time of the request that last changed the trust bundle, on the `performance.now` clock. */
  #trustChangedMs = 0;

  constructor(source: CertificateSource, identity: Identity, trustBundle: string) {
    this.#source = source;
    this.#identity = identity;
    this.#trustBundle = trustBundle;
    const { description, onError } = source;
    this.#renewal = new RefreshLoop(
      { action: `renew the certificate from ${description}`, onError, run: (signal) => this.#renew(signal) },
      identity.renewAtMs - Date.now(),
    );
    this.#trustRefresh = new RefreshLoop(
      { action: `read the trust bundle for ${description}`, onError, run: (signal) => this.#refreshTrust(signal) },
      this.#getTrustRefreshIntervalMs(),
    );
  }

  /** The current certificate's expiry. If it is near, renewals are failing. */
  get expiresAt(): Date {
    return new Date(this.#identity.expiresMs);
  }

  /** Returns the current values. Call it for each connection: `tls.connect({ host, port, ...tlsOptions() })`. */
  tlsOptions(): TlsOptions {
    return { cert: this.#identity.cert, key: this.#identity.key, ca: this.#trustBundle };
  }

  /** Calls `listener` after each change of the certificate or the trust bundle. Returns a function that removes it. */
  onChange(listener: (options: TlsOptions) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Keeps the certificate and trust bundle of a `tls`, `https` or `http2` server current. For mutual TLS, create the
   * server with `requestCert: true`.
   *
   * @param options - Other settings of the secure context, such as `minVersion` and `ciphers`. They must be passed here,
   * because Node.js discards those of the server's constructor when the context is replaced.
   */
  attach<S extends Pick<Server, 'setSecureContext'>>(server: S, options: SecureContextOptions = {}): S {
    const update = (current: TlsOptions): void => server.setSecureContext({ ...options, ...current });
    update(this.tlsOptions());
    this.onChange(update);
    return server;
  }

  /** Creates a keep-alive `https.Agent` that presents the current certificate and trusts only the bundle. */
  createAgent(options: AgentOptions = {}): Agent {
    const agent = new Agent({ keepAlive: true, ...options, ...this.tlsOptions() });
    this.onChange((current) => Object.assign(agent.options, current));
    return agent;
  }

  /** Creates credentials for `Server.bindAsync` of `@grpc/grpc-js`. By default, they require a client certificate. */
  createGrpcServerCredentials(options: { readonly requireClientCertificate?: boolean } = {}): ServerCredentials {
    const { requireClientCertificate = true } = options;
    const provider = createGrpcCertificateProvider(this);
    return experimental.createCertificateProviderServerCredentials(provider, provider, requireClientCertificate);
  }

  /** Creates credentials for a `@grpc/grpc-js` client. */
  createGrpcChannelCredentials(options: VerifyOptions = {}): ChannelCredentials {
    const provider = createGrpcCertificateProvider(this);
    return experimental.createCertificateProviderChannelCredentials(provider, provider, options);
  }

  /** Stops renewal. The certificate is not revoked, and stays valid until it expires. */
  async close(): Promise<void> {
    this.#listeners.clear();
    await Promise.all([this.#renewal.stop(), this.#trustRefresh.stop()]);
  }

  async #renew(signal: AbortSignal): Promise<number> {
    // Timer delays are capped, so the timer of a long-lived certificate may fire before its renewal is due.
    if (Date.now() < this.#identity.renewAtMs) return this.#identity.renewAtMs - Date.now();
    const next = await this.#source.issue({ signal });
    if (next.issuer !== this.#identity.issuer) {
      await this.#refreshTrust(signal);
      // Wait before using a certificate from a new issuer. Peers may reject it until they refresh their trust bundles.
      const waitMs = Math.min(2 * this.#getTrustRefreshIntervalMs(), (this.#identity.expiresMs - Date.now()) / 2);
      await sleep(Math.max(0, waitMs), undefined, { signal, ref: false });
    }
    this.#identity = next;
    this.#notify();
    return Math.max(renewalDelayMsMin, next.renewAtMs - Date.now());
  }

  async #refreshTrust(signal: AbortSignal): Promise<number> {
    const startedMs = performance.now();
    const bundle = await this.#source.readTrustBundle({ signal });
    // Certificate renewal and the periodic refresh both fetch the trust bundle. An earlier request must not overwrite
    // the result of a later one.
    if (bundle !== this.#trustBundle && startedMs > this.#trustChangedMs) {
      this.#trustChangedMs = startedMs;
      this.#trustBundle = bundle;
      this.#notify();
    }
    return this.#getTrustRefreshIntervalMs();
  }

  #getTrustRefreshIntervalMs(): number {
    const intervalMs = Math.min(refreshIntervalMsDefault, this.#identity.lifetimeMs / caRefreshesPerCertLifetimeMin);
    return Math.max(renewalDelayMsMin, intervalMs);
  }

  #notify(): void {
    const report = (error: unknown): void =>
      reportError(this.#source, `apply the certificate from ${this.#source.description}`, error);
    for (const listener of this.#listeners) invokeCallbackCatchingErrors(() => listener(this.tlsOptions()), report);
  }
}
