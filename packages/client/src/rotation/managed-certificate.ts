import { Agent, type AgentOptions } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SecureContextOptions, Server } from 'node:tls';
import { type ChannelCredentials, experimental, type ServerCredentials, type VerifyOptions } from '@grpc/grpc-js';
import type { CertificateRequest, Client, JsonObject } from '../client.ts';
import { requireApplied } from '../request-error.ts';
import { createGrpcCertificateProvider } from './grpc-provider.ts';
import { refreshIntervalMsDefault, renewalDelayMsMin, caRefreshesPerCertLifetimeMin } from './limits.ts';
import {
  type BackgroundOptions,
  invokeCallbackCatchingErrors,
  pickRenewalDelayMs,
  RefreshLoop,
  reportError,
  computeUsableLifetimeMs,
} from './refresh-loop.ts';
import { getStringListField, requireText, rethrowWithMessagePrefix } from './responses.ts';
import {
  computeFingerprint,
  findRoot,
  isSelfSigned,
  readMountTrust,
  readTrustBundle,
  readNotBeforeMs,
} from './trust-bundle.ts';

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
 * bundle current, and renews early if the issuer is tainted or revoked. Established connections are not interrupted.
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
  let tainted: readonly string[] = [];
  const source: CertificateSource = {
    description: `${mount}/issue/${role}`,
    onError,
    readTrustBundle: async (callOptions) => {
      const own = await readMountTrust(client, mount, callOptions);
      tainted = own.taintedFingerprints;
      return await readTrustBundle(client, trustMounts, callOptions, async (_client, other) =>
        other === mount ? own : await readMountTrust(client, other, callOptions),
      );
    },
    isTainted: (issuer) => tainted.includes(computeFingerprint(issuer)),
    issue: async (callOptions) => {
      const data = requireApplied(await client.request('write', `${mount}/issue/${role}`, fields, callOptions));
      const intermediates = getStringListField(data, 'ca_chain').filter((pem) => !isSelfSigned(pem));
      return {
        cert: `${[requireText(data, 'certificate'), ...intermediates].join('\n')}\n`,
        key: requireText(data, 'private_key'),
        issuer: requireText(data, 'issuing_ca'),
        ...planRenewal(data),
      };
    },
  };
  return await startManagedCertificate(source);
}

/** Returns the times of the certificate in a response that has just arrived. */
export function planRenewal(data: JsonObject): Omit<Identity, 'cert' | 'key' | 'issuer'> {
  const receivedAtMs = Date.now();
  const expiresMs = Number(data['expiration']) * 1_000;
  const startMs = readNotBeforeMs(requireText(data, 'certificate'));
  const lifetimeMs = computeUsableLifetimeMs(startMs, expiresMs, receivedAtMs);
  return { receivedAtMs, expiresMs, lifetimeMs, renewAtMs: receivedAtMs + pickRenewalDelayMs(lifetimeMs) };
}

/** Obtains the first trust bundle and certificate from `source`. */
export async function startManagedCertificate(source: CertificateSource): Promise<ManagedCertificate> {
  const readBundle = (): Promise<string> =>
    source
      .readTrustBundle({})
      .catch((error: unknown) => rethrowWithMessagePrefix(`read the trust bundle for ${source.description}`, error));
  const trustBundle = await readBundle();
  const identity = await source
    .issue({})
    .catch((error: unknown) => rethrowWithMessagePrefix(`issue a certificate from ${source.description}`, error));
  // The root may have been replaced between the two requests.
  const hasRoot = findRoot(identity.cert, trustBundle) !== undefined;
  return new ManagedCertificate(source, identity, hasRoot ? trustBundle : await readBundle());
}

export interface CertificateSource extends BackgroundOptions {
  readonly description: string;
  readonly issue: (options: { readonly signal?: AbortSignal }) => Promise<Identity>;
  readonly readTrustBundle: (options: { readonly signal?: AbortSignal }) => Promise<string>;
  /** Reports whether the last read of the trust bundle named an identity's issuer as compromised. */
  readonly isTainted?: (issuer: string) => boolean;
}

/** A certificate and its key. Times are in milliseconds since the Unix epoch. */
interface Identity {
  readonly cert: string;
  readonly key: string;
  readonly issuer: string;
  readonly receivedAtMs: number;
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
  /** The certificate's root, even if it has left the trust bundle. Undefined if the bundle never had it. */
  #root: string | undefined;
  /** Start time of the request that last changed the trust bundle, on the `performance.now` clock. */
  #trustChangedMs = 0;

  constructor(source: CertificateSource, identity: Identity, trustBundle: string) {
    this.#source = source;
    this.#identity = identity;
    this.#trustBundle = trustBundle;
    this.#root = findRoot(identity.cert, trustBundle);
    const { description, onError } = source;
    this.#renewal = new RefreshLoop(
      { action: `renew the certificate from ${description}`, onError, run: (signal) => this.#renew(signal) },
      identity.renewAtMs - Date.now(),
    );
    this.#trustRefresh = new RefreshLoop(
      { action: `read the trust bundle for ${description}`, onError, run: (signal) => this.#followTrust(signal) },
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
    if (Date.now() < this.#identity.renewAtMs && !this.#isUnusable()) return this.#identity.renewAtMs - Date.now();
    const next = await this.#source.issue({ signal });
    if (next.issuer !== this.#identity.issuer || findRoot(next.cert, this.#trustBundle) !== this.#root) {
      await this.#refreshTrust(signal);
      if (this.#root === undefined || findRoot(next.cert, this.#trustBundle) !== this.#root)
        await this.#waitForPeers(signal);
    }
    this.#identity = next;
    this.#root = findRoot(next.cert, this.#trustBundle);
    this.#notify();
    return Math.max(renewalDelayMsMin, next.renewAtMs - Date.now());
  }

  /** Gives peers two refresh intervals to fetch a new root, as long as they accept the current certificate. */
  async #waitForPeers(signal: AbortSignal): Promise<void> {
    const waitMs = Math.min(2 * this.#getTrustRefreshIntervalMs(), (this.#identity.expiresMs - Date.now()) / 2);
    const endMs = performance.now() + waitMs;
    while (performance.now() < endMs && !this.#hasLostRoot())
      await sleep(Math.min(renewalDelayMsMin, Math.max(0, endMs - performance.now())), undefined, {
        signal,
        ref: false,
      });
  }

  #hasLostRoot(): boolean {
    return this.#root !== undefined && !this.#trustBundle.includes(this.#root);
  }

  #isUnusable(): boolean {
    // The clock was set back, so the certificate may be dated in the future.
    if (Date.now() < this.#identity.receivedAtMs) return true;
    return this.#hasLostRoot() || this.#source.isTainted?.(this.#identity.issuer) === true;
  }

  async #followTrust(signal: AbortSignal): Promise<number> {
    await this.#refreshTrust(signal);
    if (this.#isUnusable()) this.#renewal.wake();
    return this.#getTrustRefreshIntervalMs();
  }

  async #refreshTrust(signal: AbortSignal): Promise<void> {
    const startedMs = performance.now();
    const bundle = await this.#source.readTrustBundle({ signal });
    // Certificate renewal and the periodic refresh both fetch the trust bundle. An earlier request must not overwrite
    // the result of a later one.
    if (bundle !== this.#trustBundle && startedMs > this.#trustChangedMs) {
      this.#trustChangedMs = startedMs;
      this.#trustBundle = bundle;
      this.#root = findRoot(this.#identity.cert, bundle) ?? this.#root;
      this.#notify();
    }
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
