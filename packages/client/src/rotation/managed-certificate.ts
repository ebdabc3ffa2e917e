import { Agent, type AgentOptions } from 'node:https';
import type { SecureContextOptions, Server } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { type ChannelCredentials, experimental, type ServerCredentials, type VerifyOptions } from '@grpc/grpc-js';
import type { CertificateRequest, Client } from '../client.ts';
import { requireApplied } from '../request-error.ts';
import { CertificateRenewer, type Identity } from './certificate-renewer.ts';
import { refreshIntervalMsDefault, renewalDelayMsMin } from './limits.ts';
import {
  type BackgroundOptions,
  invokeCallbackCatchingErrors,
  pickRenewalDelayMs,
  RefreshLoop,
  reportError,
} from './refresh-loop.ts';
import { getStringListField, requireText, rethrowWithMessagePrefix } from './responses.ts';
import {
  decodePkiCertificate,
  decodePkiTrust,
  type IssuedChain,
  isSelfSigned,
  parseCertificates,
  PolledBundle,
  splitCertificates,
  type TrustBundle,
} from './trust-bundle.ts';

/** Minimum number of trust bundle reads per certificate lifetime, so that peers learn of a new root in time. */
const caRefreshesPerCertLifetimeMin = 10;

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
  const path = `${mount}/issue/${role}`;
  return await startManagedCertificate({
    mount,
    path,
    onError,
    readTrustBundle: async (signal) => {
      const own = await readMountTrust(client, mount, signal);
      const pems = new Set<string>();
      for (const trusted of trustMounts)
        for (const root of (trusted === mount ? own : await readMountTrust(client, trusted, signal)).roots)
          pems.add(String(root));
      if (pems.size > 0) return { ...own, roots: parseCertificates([...pems].sort()) };
      throw new Error(
        `no issuer in ${trustMounts.join(', ')} has a valid root certificate; import the root with the sudo capability, or name its mount in trustMounts`,
      );
    },
    issue: async (signal) => {
      const data = requireApplied(await client.request('write', path, fields, { signal }));
      return { ...decodePkiCertificate(data), key: requireText(data, 'private_key') };
    },
  });
}

/** Reads a mount's `trust-bundle`. From Vault, which lacks that route, it reads the roots of all issuers instead. */
async function readMountTrust(
  client: Pick<Client, 'request'>,
  mount: string,
  signal: AbortSignal,
): Promise<TrustBundle> {
  const outcome = await client.request('read', `${mount}/trust-bundle`, {}, { signal });
  // The route is public, so only a server that lacks it can deny the request.
  if (outcome.kind !== 'refused' || (outcome.code !== 'not-found' && outcome.code !== 'denied'))
    return decodePkiTrust(requireApplied(outcome), parseCertificates);
  const certificates: string[] = [];
  const issuers = requireApplied(await client.request('list', `${mount}/issuers`, {}, { signal }));
  for (const id of getStringListField(issuers, 'keys')) {
    const issuer = await client.request('read', `${mount}/issuer/${id}/json`, {}, { signal });
    // The issuer was deleted after it was listed.
    if (issuer.kind === 'refused' && issuer.code === 'not-found') continue;
    certificates.push(...getStringListField(requireApplied(issuer), 'ca_chain').filter(isSelfSigned));
  }
  return decodePkiTrust({ certificates }, parseCertificates);
}

type KeyedCertificate = IssuedChain & { readonly key: string };

interface CertificateSource extends BackgroundOptions {
  readonly mount: string;
  /** The path that issues the certificates. */
  readonly path: string;
  readonly issue: (signal: AbortSignal) => Promise<KeyedCertificate>;
  readonly readTrustBundle: (signal: AbortSignal) => Promise<TrustBundle>;
}

/** Obtains the first trust bundle and certificate from `source`. */
export async function startManagedCertificate(source: CertificateSource): Promise<ManagedCertificate> {
  const { mount, path, onError, issue } = source;
  const action = `read the trust bundle for ${path}`;
  let intervalMs = refreshIntervalMsDefault;
  const polled = new PolledBundle({
    mount,
    read: source.readTrustBundle,
    getIntervalMsMax: () => Math.max(renewalDelayMsMin, intervalMs),
    startLoop: (run) => new RefreshLoop({ action, onError, run }, Infinity),
  });
  const renewer = new CertificateRenewer({
    issue,
    polled,
    requiresRoot: false,
    parseCertificates: (pem) => parseCertificates(splitCertificates(pem)),
    now: Date.now,
    pickRenewalTimeMs: (nowMs, lifetimeMs) => {
      intervalMs = Math.min(refreshIntervalMsDefault, lifetimeMs / caRefreshesPerCertLifetimeMin);
      return nowMs + pickRenewalDelayMs(lifetimeMs);
    },
  });
  const first = new Promise<Identity<KeyedCertificate, TrustBundle>>((resolve) => renewer.listeners.add(resolve));
  try {
    await polled.read().catch((error: unknown) => rethrowWithMessagePrefix(action, error));
    await renewer
      .renew(new AbortController().signal)
      .catch((error: unknown) => rethrowWithMessagePrefix(`issue a certificate from ${path}`, error));
  } catch (error) {
    await polled.stop();
    throw error;
  }
  return new ManagedCertificate(source, renewer, polled, await first);
}

/** A certificate that renews itself, and its trust bundle. Create it with {@link manageCertificate}. */
export class ManagedCertificate {
  readonly #listeners = new Set<(options: TlsOptions) => void>();
  readonly #polled: PolledBundle<TrustBundle>;
  readonly #renewal: RefreshLoop;
  #identity: Identity<KeyedCertificate, TrustBundle>;

  constructor(
    { path, onError }: CertificateSource,
    renewer: CertificateRenewer<KeyedCertificate, TrustBundle>,
    polled: PolledBundle<TrustBundle>,
    first: Identity<KeyedCertificate, TrustBundle>,
  ) {
    this.#identity = first;
    this.#polled = polled;
    const action = `renew the certificate from ${path}`;
    const { getRemainingMs } = renewer;
    this.#renewal = new RefreshLoop({ action, onError, getRemainingMs, run: (signal) => renewer.renew(signal) }, 0);
    polled.wake(polled.intervalMs);
    polled.listeners.add(() => {
      renewer.updateBundle();
      this.#renewal.wake();
    });
    const report = (error: unknown): void => reportError({ onError }, `apply the certificate from ${path}`, error);
    renewer.listeners.add((identity) => {
      const before = this.tlsOptions();
      this.#identity = identity;
      if (isDeepStrictEqual(before, this.tlsOptions())) return;
      for (const listener of this.#listeners) invokeCallbackCatchingErrors(() => listener(this.tlsOptions()), report);
    });
  }

  /** The current certificate's expiry. If it is near, renewals are failing. */
  get expiresAt(): Date {
    return new Date(this.#identity.certificate.expiresMs);
  }

  /** Returns the current values. Call it for each connection: `tls.connect({ host, port, ...tlsOptions() })`. */
  tlsOptions(): TlsOptions {
    const { certificate, bundle } = this.#identity;
    return { cert: certificate.chain, key: certificate.key, ca: bundle.roots.join('') };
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
   * @param options - Other settings of the secure context, such as `minVersion` and `ciphers`. They must be passed
   *   here, because Node.js discards those of the server's constructor when the context is replaced.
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
    await Promise.all([this.#renewal.stop(), this.#polled.stop()]);
  }
}

/** Adapts a managed certificate to the interface through which grpc-js reloads certificates. */
function createGrpcCertificateProvider(
  certificate: Pick<ManagedCertificate, 'tlsOptions' | 'onChange'>,
): experimental.CertificateProvider {
  const subscriptions = new Map<object, () => void>();
  const add = <Update>(listener: (update: Update) => void, convert: (options: TlsOptions) => Update): void => {
    const send = (): void => listener(convert(certificate.tlsOptions()));
    subscriptions.set(listener, certificate.onChange(send));
    // Defer the first update, because a grpc-js server misses updates that arrive while it is still adding its
    // listeners.
    queueMicrotask(send);
  };
  const remove = (listener: object): void => {
    subscriptions.get(listener)?.();
    subscriptions.delete(listener);
  };
  return {
    addCaCertificateListener: (listener) => add(listener, ({ ca }) => ({ caCertificate: Buffer.from(ca) })),
    addIdentityCertificateListener: (listener) =>
      add(listener, ({ cert, key }) => ({ certificate: Buffer.from(cert), privateKey: Buffer.from(key) })),
    removeCaCertificateListener: remove,
    removeIdentityCertificateListener: remove,
  };
}
